// client calls a node with grpc-go and the code that is generated from proto/:
//
//	client <host:port> <secret> status
//	client <host:port> <secret> stepdown <successor>
//	client <host:port> <secret> admin <request as JSON>
//	client <host:port> <secret> listen <own id>     the first heartbeat of the stream
//	client <host:port> <secret> health <service>
//	client <host:port> <secret> watch <service>     a line for each health status, until the node is gone
//
// It prints JSON. A call that fails prints {"code":"...","message":"..."}.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"graft-election/proto/graftpb"
	"graft-election/proto/peerpb"
	// Not used here, but their generated code must compile too.
	_ "graft-election/proto/poolpb"
	_ "graft-election/proto/replicapb"
)

func main() {
	if len(os.Args) < 4 {
		log.Fatal("usage: client <host:port> <secret> <call> [argument]")
	}
	args := append(os.Args, "")
	connection, err := grpc.NewClient(args[1], grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	if err != nil {
		log.Fatal(err)
	}
	defer connection.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if args[2] != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+args[2])
	}
	if err := call(ctx, connection, args[3], args[4]); err != nil {
		failure := status.Convert(err)
		line, _ := json.Marshal(map[string]string{"code": failure.Code().String(), "message": failure.Message()})
		fmt.Println(string(line))
	}
}

func call(ctx context.Context, connection *grpc.ClientConn, name, argument string) error {
	peer := peerpb.NewPeerClient(connection)
	switch name {
	case "status":
		return printReport(peer.Status(ctx, &peerpb.StatusRequest{}))
	case "stepdown":
		return printReport(peer.StepDown(ctx, &peerpb.StepDownRequest{To: argument}))
	case "admin":
		return printReport(peer.Admin(ctx, &peerpb.AdminRequest{Json: argument}))
	case "listen":
		return listen(metadata.AppendToOutgoingContext(ctx, "graft-from", argument), peer)
	case "health":
		return printMessage(health.NewHealthClient(connection).Check(ctx, &health.HealthCheckRequest{Service: argument}))
	case "watch":
		stream, err := health.NewHealthClient(connection).Watch(ctx, &health.HealthCheckRequest{Service: argument})
		for err == nil {
			err = printMessage(stream.Recv())
		}
		return err
	}
	return fmt.Errorf("there is no call %q", name)
}

func listen(ctx context.Context, peer peerpb.PeerClient) error {
	stream, err := peer.Listen(ctx, &peerpb.ListenRequest{Instance: "go-client"})
	if err != nil {
		return err
	}
	for {
		packet, err := stream.Recv()
		if err != nil {
			return err
		}
		for _, encoded := range packet.Frames {
			frame := &graftpb.Frame{}
			if err := proto.Unmarshal(encoded, frame); err != nil {
				return err
			}
			if heartbeat := frame.GetHeartbeat(); heartbeat != nil {
				return printMessage(heartbeat, nil)
			}
		}
	}
}

func printReport(report *peerpb.Report, err error) error {
	if err == nil {
		fmt.Println(report.Json)
	}
	return err
}

func printMessage(message proto.Message, err error) error {
	if err == nil {
		fmt.Println(protojson.MarshalOptions{}.Format(message))
	}
	return err
}
