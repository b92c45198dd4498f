module example.com/orders

go 1.27

require github.com/go-stomp/stomp/v3 v3.2.1
