// generate does what protoc would do, with the usual plugins, so that the tests need nothing but Go:
//
//	generate <folder of .proto files> <plugin>...
//
// It writes the Go packages of all files below the current folder.
package main

import (
	"bytes"
	"context"
	"log"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/pluginpb"
)

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: generate <folder of .proto files> <plugin>...")
	}
	request := compile(os.Args[1])
	for _, plugin := range os.Args[2:] {
		for _, file := range run(plugin, request).File {
			check(os.MkdirAll(filepath.Dir(file.GetName()), 0o755))
			check(os.WriteFile(file.GetName(), []byte(file.GetContent()), 0o644))
		}
	}
}

func compile(folder string) *pluginpb.CodeGeneratorRequest {
	paths, err := filepath.Glob(filepath.Join(folder, "*.proto"))
	check(err)
	request := &pluginpb.CodeGeneratorRequest{Parameter: proto.String("module=graft-election")}
	for _, path := range paths {
		request.FileToGenerate = append(request.FileToGenerate, filepath.Base(path))
	}
	compiler := protocompile.Compiler{Resolver: &protocompile.SourceResolver{ImportPaths: []string{folder}}}
	files, err := compiler.Compile(context.Background(), request.FileToGenerate...)
	check(err)
	for _, file := range files {
		request.ProtoFile = append(request.ProtoFile, protodesc.ToFileDescriptorProto(file))
	}
	return request
}

func run(plugin string, request *pluginpb.CodeGeneratorRequest) *pluginpb.CodeGeneratorResponse {
	input, err := proto.Marshal(request)
	check(err)
	command := exec.Command(plugin)
	command.Stdin, command.Stderr = bytes.NewReader(input), os.Stderr
	output, err := command.Output()
	check(err)
	response := &pluginpb.CodeGeneratorResponse{}
	check(proto.Unmarshal(output, response))
	if response.Error != nil {
		log.Fatalf("%s: %s", plugin, response.GetError())
	}
	return response
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
