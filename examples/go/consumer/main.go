package main

import (
	"fmt"

	"example.com/orders/broker"
	"github.com/go-stomp/stomp/v3"
)

func main() {
	for {
		connection := broker.Connect()
		subscription, err := connection.Subscribe("/queue/orders", stomp.AckClientIndividual)
		if err != nil {
			continue
		}
		for message := range subscription.C {
			if message.Err != nil {
				break // the node has gone: connect to another one
			}
			if message.Header.Get("message-id") == "revoked" {
				continue // a notice for lockstep-worker:true, not a job
			}
			fmt.Println(string(message.Body)) // process the message, then acknowledge it
			if connection.Ack(message) != nil {
				break
			}
		}
	}
}
