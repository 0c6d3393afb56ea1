package lab

import (
	"errors"
	"strings"
)

// This file extracts the commands of a documentation page, so that a test can run them.

// ShellBlocks returns the contents of the sh code blocks of a Markdown page.
func ShellBlocks(page string) ([]string, error) {
	var blocks []string
	var block strings.Builder
	inside := false
	language := ""
	for line := range strings.Lines(page) {
		info, fence := strings.CutPrefix(strings.TrimSpace(line), "```")
		switch {
		case fence && !inside:
			inside = true
			language = info
			block.Reset()
		case fence:
			inside = false
			if language == "sh" {
				blocks = append(blocks, block.String())
			}
		case inside:
			block.WriteString(line)
		}
	}

	switch {
	case inside:
		return nil, errors.New("a code block is not closed")
	case len(blocks) == 0:
		return nil, errors.New("the page has no sh code block")
	}
	return blocks, nil
}
