package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log"
	"os"
	"regexp"
	"time"

	"example.com/orders/broker"
	"github.com/go-stomp/stomp/v3"
)

// At most eight calls send at the same time, and each has a connection for itself.
var turns = make(chan struct{}, 8)
var idle = make(chan *stomp.Conn, cap(turns))

var usualID = regexp.MustCompile(`^[\w:./@-]{0,255}$`)

func send(destination, id, body string) (err error) {
	var connection *stomp.Conn
	select {
	case connection = <-idle:
	default:
		if connection, err = broker.Connect(); err != nil {
			return err
		}
	}
	err = connection.Send(destination, "text/plain", []byte(body),
		stomp.SendOpt.Receipt, stomp.SendOpt.Header("duplicate-id", id))
	if err != nil {
		connection.MustDisconnect()
		return err
	}
	idle <- connection
	return nil
}

// sendOnce repeats the SEND until its RECEIPT arrives, or ctx ends. The broker stores one message per id.
func sendOnce(ctx context.Context, destination, id, body string) error {
	// A header cannot hold every id, so an unusual one is replaced by its hash.
	if !usualID.MatchString(id) {
		id = fmt.Sprintf("%x", sha256.Sum256([]byte(id)))
	}
	stored := make(chan struct{})
	go func() { // the library's calls cannot be interrupted
		turns <- struct{}{}
		defer func() { <-turns }()
		for ctx.Err() == nil {
			err := send(destination, id, body)
			if err == nil {
				close(stored)
				return
			}
			log.Print(err)
			time.Sleep(time.Second)
		}
	}()
	select {
	case <-stored:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func newID() string {
	id := make([]byte, 16)
	if _, err := rand.Read(id); err != nil {
		log.Fatal(err)
	}
	return hex.EncodeToString(id)
}

func main() {
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		if err := sendOnce(context.Background(), "/queue/orders", newID(), lines.Text()); err != nil {
			log.Fatal(err)
		}
		fmt.Println("stored", lines.Text())
	}
	if err := lines.Err(); err != nil {
		log.Fatal(err)
	}
}
