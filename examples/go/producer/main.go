package main

import (
	"bufio"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"log"
	"os"
	"time"

	"example.com/orders/broker"
	"github.com/go-stomp/stomp/v3"
)

var connection *stomp.Conn

func send(destination, id, body string) (err error) {
	if connection == nil {
		if connection, err = broker.Connect(); err != nil {
			return err
		}
	}
	err = connection.Send(destination, "text/plain", []byte(body),
		stomp.SendOpt.Receipt, stomp.SendOpt.Header("duplicate-id", id))
	if err != nil {
		connection.MustDisconnect()
		connection = nil
	}
	return err
}

// sendOnce repeats the SEND until its RECEIPT arrives. The broker stores one message per duplicate-id.
func sendOnce(destination, body string) {
	id := make([]byte, 16)
	if _, err := rand.Read(id); err != nil {
		log.Fatal(err)
	}
	for {
		err := send(destination, hex.EncodeToString(id), body)
		if err == nil {
			return
		}
		log.Print(err)
		time.Sleep(time.Second)
	}
}

func main() {
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		sendOnce("/queue/orders", lines.Text())
		fmt.Println("stored", lines.Text())
	}
	if err := lines.Err(); err != nil {
		log.Fatal(err)
	}
}
