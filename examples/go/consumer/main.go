package main

import (
	"fmt"
	"log"
	"time"

	"example.com/orders/broker"
	"github.com/go-stomp/stomp/v3"
)

// consume returns when the connection has failed.
func consume() error {
	connection, err := broker.Connect()
	if err != nil {
		return err
	}
	defer connection.MustDisconnect()
	// With more than 16 waiting messages, the library sends no heart-beats during a job.
	subscription, err := connection.Subscribe("/queue/orders", stomp.AckClientIndividual,
		stomp.SubscribeOpt.Header("prefetch-count", "10"))
	if err != nil {
		return err
	}
	for message := range subscription.C {
		if message.Err != nil {
			return message.Err
		}
		if message.Header.Get("message-id") == "revoked" {
			continue // a notice for lockstep-worker:true, not a job
		}
		fmt.Println(string(message.Body)) // process the message, then acknowledge it
		if err := connection.Ack(message); err != nil {
			return err
		}
	}
	return stomp.ErrCompletedSubscription
}

func main() {
	for {
		log.Print(consume())
		time.Sleep(time.Second)
	}
}
