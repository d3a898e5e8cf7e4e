package port

import (
	"net"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestPortStaysReservedWhileItsServerIsDown(t *testing.T) {
	addr, release, err := Reserve()
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	for range 2 {
		if _, err := reserve(addr); err == nil {
			t.Fatalf("%s was reserved twice", addr)
		}
		server, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatalf("the server cannot listen on its port: %v", err)
		}
		_ = server.Close()
	}
}

func TestPortOfAnotherProgramIsRefused(t *testing.T) {
	addr, release, err := Reserve()
	if err != nil {
		t.Fatal(err)
	}
	other, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	release()
	if _, err := reserve(addr); err == nil {
		t.Fatalf("%s was reserved although a program listens there", addr)
	}
	hold, err := net.ListenPacket("udp", addr)
	if err != nil {
		t.Fatalf("the reservation was not released: %v", err)
	}
	_ = hold.Close()
}
