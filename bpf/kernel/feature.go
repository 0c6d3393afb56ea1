package kernel

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/cilium/ebpf"
)

// Feature is the result of probing one capability of the running kernel.
type Feature struct {
	// Name identifies the capability in reports and plans.
	Name string
	// OK is true if the probe succeeded.
	OK bool
	// Detail is one line with the probe's result, or the reason why the capability is missing.
	Detail string
}

// ExplainBTF returns missing if an error in reading the kernel's BTF means that it has none.
func ExplainBTF(err, missing error) error {
	if errors.Is(err, ebpf.ErrNotSupported) {
		return missing
	}
	return fmt.Errorf("read the kernel's BTF: %w", err)
}

// explainRejection replaces a message of the verifier, which gives users nothing to act on.
func explainRejection(err error) error {
	if rejected := new(ebpf.VerifierError); errors.As(err, &rejected) {
		return errors.New("the kernel rejects the BPF programs for this fault: upgrade to Linux 5.10 or later, " +
			"or report the kernel's version to Mooring's maintainers")
	}
	return err
}

func CheckFeature(ctx context.Context, name string, fire func(context.Context) (string, error)) Feature {
	if err := ctx.Err(); err != nil {
		return Feature{Name: name, Detail: fmt.Sprintf("not probed: %v", err)}
	}
	detail, err := fire(ctx)
	if err != nil {
		// Joined errors span several lines, but Detail must fit in a table cell.
		return Feature{Name: name, Detail: strings.ReplaceAll(explainRejection(err).Error(), "\n", "; ")}
	}
	return Feature{Name: name, OK: true, Detail: detail}
}
