// Reads Dockerfile and compose file with Docker's own parsers, and returns those warnings of `docker build --check` that need no engine.
package main

import (
	"bytes"
	"context"
	"fmt"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/moby/buildkit/frontend/dockerfile/instructions"
	"github.com/moby/buildkit/frontend/dockerfile/linter"
	"github.com/moby/buildkit/frontend/dockerfile/parser"
)

func checkDockerfile(text []byte) []string {
	result, err := parser.Parse(bytes.NewReader(text))
	if err != nil {
		return []string{err.Error()}
	}
	var problems []string
	for _, warning := range result.Warnings {
		problems = append(problems, warning.Short)
	}
	warn := func(rule, _, _, message string, location []parser.Range) {
		problems = append(problems, fmt.Sprintf("%v: %s: %s", location, rule, message))
	}
	if _, _, err := instructions.Parse(result.AST, linter.New(&linter.Config{Warn: warn})); err != nil {
		problems = append(problems, err.Error())
	}
	return problems
}

func checkCompose(paths []string) []string {
	options, err := cli.NewProjectOptions(paths, cli.WithName("kvorum"))
	if err != nil {
		return []string{err.Error()}
	}
	if _, err := options.LoadProject(context.Background()); err != nil {
		return []string{err.Error()}
	}
	return nil
}
