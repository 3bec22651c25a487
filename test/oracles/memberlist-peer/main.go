// A member of HashiCorp's memberlist that a test controls by standard input and output: one JSON object per line, commands in, events out. When its input
// closes, it ends without leaving the cluster.
package main

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/hashicorp/memberlist"
)

// settings is the program's only argument.
type settings struct {
	Name             string
	Label            string
	Meta             string
	Keys             []string // base64; the first one encrypts
	ProbeIntervalMs  int
	ProbeTimeoutMs   int
	GossipIntervalMs int
	SuspicionMult    int
}

type command struct {
	Do    string
	To    []string // addresses, for join
	Text  string   // metadata, a message or a key
	Timed int      // milliseconds that a leave may take
}

type event struct {
	Event string `json:"event"`
	Node  string `json:"node,omitempty"`
	Text  string `json:"text,omitempty"`
	Port  int    `json:"port,omitempty"`
	Error string `json:"error,omitempty"`
}

// peer is memberlist's delegate for events, metadata and messages.
type peer struct {
	meta   []byte
	keys   *memberlist.Keyring
	events chan event
}

func (p *peer) NodeMeta(limit int) []byte                  { return p.meta }
func (p *peer) NotifyMsg(message []byte)                   { p.events <- event{Event: "message", Text: string(message)} }
func (p *peer) GetBroadcasts(overhead, limit int) [][]byte { return nil }
func (p *peer) LocalState(join bool) []byte                { return nil }
func (p *peer) MergeRemoteState(state []byte, join bool)   {}

func (p *peer) NotifyJoin(node *memberlist.Node)   { p.tell("joined", node) }
func (p *peer) NotifyUpdate(node *memberlist.Node) { p.tell("updated", node) }
// Memberlist does not report here whether the member left or died.
func (p *peer) NotifyLeave(node *memberlist.Node) { p.tell("died", node) }

func (p *peer) tell(what string, node *memberlist.Node) {
	p.events <- event{Event: what, Node: node.Name, Text: string(node.Meta), Port: int(node.Port)}
}

func main() {
	var given settings
	if err := json.Unmarshal([]byte(os.Args[1]), &given); err != nil {
		fail(err)
	}
	self := &peer{meta: []byte(given.Meta), events: make(chan event, 1024)}
	go func() {
		out := json.NewEncoder(os.Stdout)
		for each := range self.events {
			_ = out.Encode(each)
		}
	}()
	list, err := memberlist.Create(configure(given, self))
	if err != nil {
		fail(err)
	}
	self.events <- event{Event: "started", Port: int(list.LocalNode().Port)}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		var next command
		if err := json.Unmarshal(lines.Bytes(), &next); err != nil {
			fail(err)
		}
		done := event{Event: "done", Text: next.Do}
		if err := self.obey(list, next); err != nil {
			done.Error = err.Error()
		}
		self.events <- done
	}
}

func configure(given settings, self *peer) *memberlist.Config {
	config := memberlist.DefaultLocalConfig()
	config.Name = given.Name
	config.BindAddr = "127.0.0.1"
	config.BindPort = 0
	config.AdvertisePort = 0
	config.Label = given.Label
	config.ProbeInterval = time.Duration(given.ProbeIntervalMs) * time.Millisecond
	config.ProbeTimeout = time.Duration(given.ProbeTimeoutMs) * time.Millisecond
	config.GossipInterval = time.Duration(given.GossipIntervalMs) * time.Millisecond
	config.SuspicionMult = given.SuspicionMult
	config.Delegate = self
	config.Events = self
	config.LogOutput = io.Discard
	if os.Getenv("MEMBERLIST_PEER_LOG") != "" {
		config.LogOutput = os.Stderr
	}
	if len(given.Keys) > 0 {
		ring, err := memberlist.NewKeyring(decodeAll(given.Keys), decode(given.Keys[0]))
		if err != nil {
			fail(err)
		}
		config.Keyring = ring
		self.keys = ring
	}
	return config
}

func (p *peer) obey(list *memberlist.Memberlist, next command) error {
	switch next.Do {
	case "join":
		_, err := list.Join(next.To)
		return err
	case "meta":
		p.meta = []byte(next.Text)
		return list.UpdateNode(time.Second)
	case "leave":
		return list.Leave(time.Duration(next.Timed) * time.Millisecond)
	case "installKey":
		return p.keys.AddKey(decode(next.Text))
	case "useKey":
		return p.keys.UseKey(decode(next.Text))
	case "removeKey":
		return p.keys.RemoveKey(decode(next.Text))
	case "tell":
		for _, member := range list.Members() {
			if member.Name == list.LocalNode().Name {
				continue
			}
			if err := list.SendReliable(member, []byte(next.Text)); err != nil {
				return err
			}
			if err := list.SendBestEffort(member, []byte(next.Text)); err != nil {
				return err
			}
		}
		return nil
	}
	return fmt.Errorf("no command %q", next.Do)
}

func decodeAll(keys []string) [][]byte {
	decoded := make([][]byte, 0, len(keys))
	for _, key := range keys {
		decoded = append(decoded, decode(key))
	}
	return decoded
}

func decode(key string) []byte {
	bytes, err := base64.StdEncoding.DecodeString(key)
	if err != nil {
		fail(err)
	}
	return bytes
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}
