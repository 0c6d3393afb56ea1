package install

import (
	"regexp"
	"strings"
)

var digestPattern = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)

func pinned(image string) bool { return strings.Contains(image, "@") }

// pinImages applies the requested digests to s.
func (r Request) pinImages(s *settings, installed settings) (err error) {
	s.agentImage, err = pin("agent", s.agentImage, installed.agentImage, r.AgentDigest)
	if err != nil {
		return err
	}

	s.controllerImage, err = pin("controller", s.controllerImage, installed.controllerImage, r.ControllerDigest)
	switch {
	case err != nil, r.AgentDigest == "" && r.ControllerDigest == "":
		return err
	case r.AgentDigest == r.ControllerDigest, !pinned(s.agentImage), !pinned(s.controllerImage) && !s.has(optAgentOnly):
		return usagef("each image has its own digest; specify both --agent-digest and --controller-digest")
	}
	return nil
}

// pin adds a digest to an image. Without one, an image whose name and tag do not change keeps its installed digest.
func pin(component, image, installed, digest string) (string, error) {
	switch {
	case digest == "" && strings.HasPrefix(installed, image+"@"):
		return installed, nil
	case digest == "":
		return image, nil
	case !digestPattern.MatchString(digest):
		return "", usagef("--%s-digest %q is invalid; specify sha256: and 64 hexadecimal digits, as `make push` prints them",
			component, digest)
	}
	image, _, _ = strings.Cut(image, "@")
	return image + "@" + digest, nil
}
