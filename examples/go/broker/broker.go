// Package broker connects to a Lockstep broker.
package broker

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/go-stomp/stomp/v3"
)

var nodes = []string{"127.0.0.1:61613", "127.0.0.1:61623", "127.0.0.1:61633"}
var attempts = uint32(time.Now().Nanosecond() / 1000) // spreads the programs over the nodes

// The library checks no heart-beats while it writes, so each write needs a time limit.
type timedSocket struct{ net.Conn }

func (socket timedSocket) Write(bytes []byte) (int, error) {
	socket.SetWriteDeadline(time.Now().Add(30 * time.Second))
	return socket.Conn.Write(bytes)
}

// Connect connects to the next node.
func Connect() (*stomp.Conn, error) {
	node := nodes[atomic.AddUint32(&attempts, 1)%uint32(len(nodes))]
	socket, err := net.DialTimeout("tcp", node, 5*time.Second)
	if err != nil {
		return nil, err
	}
	socket.SetReadDeadline(time.Now().Add(5 * time.Second))
	connection, err := stomp.Connect(timedSocket{socket},
		stomp.ConnOpt.Login("shop", "secret"),
		stomp.ConnOpt.HeartBeat(10*time.Second, 10*time.Second),
		stomp.ConnOpt.RcvReceiptTimeout(35*time.Second)) // a SEND to a full queue gets its ERROR after 30 s
	if err != nil {
		socket.Close()
		return nil, err
	}
	socket.SetReadDeadline(time.Time{})
	return connection, nil
}
