// Step 6, the whole node, in Go (Figure 3.1 and §6.3 of Ongaro's dissertation; Figure 2 and §8 of the paper).
//
// Write a key-value store on Raft, with elections, the log and persistence, but without membership changes. Keep all
// state in the fields of Raft: a server that restarts is a new Raft. Use no goroutines, and neither the real clock nor
// math/rand, so that runs repeat.
//
// This file runs already. Your part is at the end, and has a section of empty methods for each of five milestones:
// elections, replication, log, crashes and clients. Check it now: the check says what to write, and takes one
// milestone at a time. The methods are named after your functions of steps 1 to 3, and follow the same rules, but
// send their replies themselves. You may change the skeleton and the messages, too.
//
//     r.ID                             its name, such as "s1"
//     r.Servers                        the names of all servers, with its own
//     r.Send(server, message)          sends a copy of a Message
//     r.Reply(client, number, result)  answers a request with a string, a whole number or nil
//     r.SetTimer(name, ms)             calls OnTimer once after this time; replaces the timer of the same name
//     r.CancelTimer(name)              stops a timer
//     r.Save(saved)                    writes a copy of a Saved to the disk, in place of the one before
//     r.Now                            its clock in milliseconds
//     r.Random                         a number from 0 to 1, which is new for each event: 150 + int(150*r.Random)
//     r.Role                           you set it to Follower, Candidate or Leader
//     r.Term                           you set it to the current term
//
// A server can crash at any moment, even between a send and the save that follows it. A clock can stand still for a
// while, and messages can be late, arrive twice, or never. In a healthy network a message takes 10 ms, so heartbeats
// every 50 ms and election timeouts of 150 to 300 ms work well; keep timeouts below one second.
//
// A client numbers its requests 1, 2, 3, and sends each one again, to any server, until it has an answer. Execute it
// only once. A server that is not the leader may ignore it. The commands and their results are:
//
//     ["GET", key]            the value, or nil if there is none
//     ["SET", key, value]     "OK"
//     ["APPEND", key, text]   the length of the value after the text was added to its end; a missing value is empty
//
// The check sends only ASCII, so a length in bytes and one in characters are the same. Snapshots are optional, and are
// judged if you add --snapshots.
//
//     tf-raft learn check node node.go    build and test this file; it shows what you print
//     tf-raft learn debug node node.go    step through a run, with your prints and the fields of Raft
//     tf-raft learn run node node.go      a cluster of these nodes, with a picture
//     tf-raft learn hint node             a hint for your milestone, and one more each time

package main

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"reflect"
	"sort"
)

// --- The protocol (docs/node-protocol.md). Your part begins at "Your Raft" below. ---

const (
	Follower  = "follower"
	Candidate = "candidate"
	Leader    = "leader"
)

// Server connects a Raft to the network, the disk and the clock.
type Server struct {
	ID      string
	Servers []string
	Now     int
	Random  float64
	Role    string
	Term    int
	actions []json.RawMessage
}

// LogView is the result of Inspect.
type LogView struct {
	Log           []Entry `json:"log"`                      // without a placeholder for index 0
	CommitIndex   int     `json:"commit_index"`             // includes the discarded entries
	SnapshotIndex int     `json:"snapshot_index,omitempty"` // the number of entries discarded before Log[0]
	VotedFor      *string `json:"voted_for,omitempty"`      // points to "" if there is no vote in this term
}

type jsonObject = map[string]any

func (s *Server) Send(to string, message Message) {
	s.addAction(jsonObject{"type": "send", "to": to, "message": message})
}

func (s *Server) Reply(client string, number int, result any) {
	s.addAction(jsonObject{"type": "reply", "client": client, "number": number, "result": result})
}

func (s *Server) SetTimer(name string, ms int) {
	s.addAction(jsonObject{"type": "set_timer", "name": name, "ms": ms})
}

func (s *Server) CancelTimer(name string) {
	s.addAction(jsonObject{"type": "cancel_timer", "name": name})
}

func (s *Server) Save(saved Saved) {
	s.addAction(jsonObject{"type": "save", "value": saved})
}

func (s *Server) addAction(action jsonObject) {
	encoded, err := json.Marshal(action) // At once, because the value may change later.
	panicOn(err)
	s.actions = append(s.actions, encoded)
}

type protocolEvent struct {
	Type, Server, Name, From, Client string
	ID, Now, Number                  int
	Random                           float64
	Servers, Command                 []string
	Saved                            *Saved
	Message                          Message
	Inspect                          bool
}

type protocolAnswer struct {
	ID      int               `json:"id"`
	Role    string            `json:"role"`
	Term    int               `json:"term"`
	Actions []json.RawMessage `json:"actions"`
	State   jsonObject        `json:"state,omitempty"`
	*LogView
}

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	os.Stdout = os.Stderr // Keeps fmt.Println out of the answers.
	requireExported(reflect.TypeOf(protocolEvent{}), map[reflect.Type]bool{})
	var r *Raft
	for {
		var event protocolEvent
		err := input.Decode(&event)
		if err == io.EOF {
			return
		}
		panicOn(err)
		if event.Type == "start" {
			r = &Raft{Server: Server{ID: event.Server, Servers: event.Servers, Role: Follower}}
		}
		r.Now, r.Random, r.Server.actions = event.Now, event.Random, nil
		switch event.Type {
		case "start":
			r.OnStart(event.Saved)
		case "timer":
			r.OnTimer(event.Name)
		case "message":
			r.OnMessage(event.From, event.Message)
		case "request":
			r.OnRequest(event.Client, event.Number, event.Command)
		}
		answer := protocolAnswer{event.ID, r.Role, r.Term, r.Server.actions, nil, r.Inspect()}
		if event.Inspect {
			answer.State = variablesOf(r)
		}
		panicOn(output.Encode(answer))
	}
}

func panicOn(err error) {
	if err != nil {
		panic(err)
	}
}

// requireExported ends the program if encoding/json would silently leave out a field of this type.
func requireExported(t reflect.Type, seen map[reflect.Type]bool) {
	if _, encodesItself := reflect.New(t).Interface().(json.Marshaler); encodesItself || seen[t] {
		return
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		requireExported(t.Elem(), seen)
	case reflect.Struct:
		for i := 0; i < t.NumField(); i++ {
			field := t.Field(i)
			if field.Tag.Get("json") == "-" {
				continue
			}
			if !field.IsExported() && !field.Anonymous {
				fmt.Printf("error: %s.%s must begin with a capital letter to be sent or saved\n", t.Name(), field.Name)
				os.Exit(1)
			}
			requireExported(field.Type, seen)
		}
	}
}

// variablesOf returns the fields of a Raft for the debugger.
func variablesOf(r *Raft) jsonObject {
	variables, raft := jsonObject{}, reflect.ValueOf(r).Elem()
	for i := 0; i < raft.NumField(); i++ {
		if name, room := raft.Type().Field(i).Name, 10000; name != "Server" {
			variables[name] = describeValue(raft.Field(i), 12, &room)
		}
	}
	return variables
}

// describeValue turns any value into one for JSON. depth and room cut off cycles and huge values.
func describeValue(v reflect.Value, depth int, room *int) any {
	if *room--; !v.IsValid() {
		return nil
	} else if depth == 0 || *room < 0 || v.Type() == reflect.TypeOf(&Raft{}) {
		return "..."
	}
	items, fields := []any{}, jsonObject{}
	switch kind := v.Kind(); {
	case kind == reflect.Bool:
		return v.Bool()
	case v.CanInt():
		return v.Int()
	case v.CanUint():
		return v.Uint()
	case v.CanFloat() && math.Abs(v.Float()) <= math.MaxFloat64:
		return v.Float()
	case kind == reflect.String || v.CanFloat():
		text := fmt.Sprintf("%.2000v", v)
		*room -= len(text) / 10
		return text
	case kind == reflect.Pointer || kind == reflect.Interface:
		return describeValue(v.Elem(), depth-1, room)
	case kind == reflect.Slice || kind == reflect.Array:
		for i := 0; i < v.Len() && *room >= 0; i++ {
			items = append(items, describeValue(v.Index(i), depth-1, room))
		}
		return items
	case kind == reflect.Struct:
		for i := 0; i < v.NumField(); i++ {
			fields[v.Type().Field(i).Name] = describeValue(v.Field(i), depth-1, room)
		}
		return fields
	case kind == reflect.Map:
		names, values := []string{}, map[string]reflect.Value{}
		for entry := v.MapRange(); entry.Next(); {
			keyRoom := 20
			name := fmt.Sprint(describeValue(entry.Key(), depth/3, &keyRoom))
			names, values[name] = append(names, name), entry.Value()
		}
		sort.Strings(names) // The same entries are cut off in each run.
		for i := 0; i < len(names) && *room >= 0; i++ {
			*room -= len(names[i]) / 10
			fields[names[i]] = describeValue(values[names[i]], depth-1, room)
		}
		return fields
	}
	return v.Type().String()
}

// --- Your Raft ---

// --- The skeleton: state, timers and messages ---

// Entry is an entry of the log. Here and below, fields that are sent or saved begin with a capital letter.
type Entry struct {
	Term    int      `json:"term"`
	Client  string   `json:"client"`
	Number  int      `json:"number"`
	Command []string `json:"command"`
}

// Message has the fields of all messages. Send one as in r.Send("s2", Message{Type: "RequestVote", Term: r.Term}).
type Message struct {
	Type string `json:"type"`
	Term int    `json:"term"`

	// RequestVote, from milestone 3 on
	LastLogIndex int `json:",omitempty"`
	LastLogTerm  int `json:",omitempty"`

	// RequestVoteReply
	VoteGranted bool `json:",omitempty"`

	// AppendEntries, from milestone 2 on
	PrevLogIndex int     `json:",omitempty"`
	PrevLogTerm  int     `json:",omitempty"`
	Entries      []Entry `json:",omitempty"`
	LeaderCommit int     `json:",omitempty"`

	// AppendEntriesReply
	Success    bool `json:",omitempty"`
	MatchIndex int  `json:",omitempty"`
}

// Raft is the memory of a server. The debugger shows all fields that you add.
type Raft struct {
	Server
	others       []string
	votedFor     string // "" if it has not voted in this term
	votesGranted map[string]bool
	log          []Entry // entries are numbered from 1, so entry 1 is log[0]
	commitIndex  int
	lastApplied  int // the index of the last entry that it has executed
	nextIndex    map[string]int
	matchIndex   map[string]int
	values       map[string]string // the store: the value of each key
}

// OnStart is called when the server starts, with an empty memory and no timers. saved is what you saved last, or nil.
func (r *Raft) OnStart(saved *Saved) {
	for _, server := range r.Servers {
		if server != r.ID {
			r.others = append(r.others, server)
		}
	}
	r.votesGranted = map[string]bool{}
	r.log = []Entry{}
	r.nextIndex = map[string]int{}
	r.matchIndex = map[string]int{}
	r.values = map[string]string{}
	if saved != nil {
		r.onRestart(*saved)
	}
	r.restartElectionTimer()
}

// OnTimer is called when the timer of this name has elapsed. It fires again only if you set it again.
func (r *Raft) OnTimer(name string) {
	if name == "election" && r.Role != Leader {
		r.onElectionTimeout()
	} else if name == "heartbeat" && r.Role == Leader {
		r.sendHeartbeats()
	} else if name != "election" && name != "heartbeat" {
		panic(fmt.Sprintf("unknown timer %q", name))
	}
}

// OnMessage is called when a message of the server sender has arrived.
func (r *Raft) OnMessage(sender string, message Message) {
	r.seeTerm(message.Term)
	switch message.Type {
	case "RequestVote":
		r.onRequestVote(sender, message)
	case "RequestVoteReply":
		r.onRequestVoteReply(sender, message)
	case "AppendEntries":
		r.onAppendEntries(sender, message)
	case "AppendEntriesReply":
		r.onAppendEntriesReply(sender, message)
	default:
		panic(fmt.Sprintf("unknown message type %q", message.Type))
	}
}

// Inspect shows your log and vote to the check.
func (r *Raft) Inspect() *LogView {
	return &LogView{Log: r.log, CommitIndex: r.commitIndex, VotedFor: &r.votedFor}
}

func (r *Raft) restartElectionTimer() {
	r.SetTimer("election", 150+int(150*r.Random))
}

// termAt returns the term of an entry: 0 for index 0, -1 if there is no such entry.
func (r *Raft) termAt(index int) int {
	if index == 0 {
		return 0
	}
	if index < 0 || index > len(r.log) {
		return -1
	}
	return r.log[index-1].Term
}

// --- Milestone 1: elections ---

// seeTerm is called with the term of each message, before the method for the message.
func (r *Raft) seeTerm(term int) {
}

// onElectionTimeout is called when the election timeout has elapsed without a message from a leader.
func (r *Raft) onElectionTimeout() {
}

// onRequestVote is called when a candidate asks for a vote.
func (r *Raft) onRequestVote(sender string, request Message) {
}

// onRequestVoteReply is called when a server has answered your RequestVote.
func (r *Raft) onRequestVoteReply(sender string, reply Message) {
}

// sendHeartbeats is called at the leader when it is time to send an AppendEntries to each follower.
func (r *Raft) sendHeartbeats() {
}

// onAppendEntries is called when a leader sends a heartbeat. From milestone 2 on, it has entries.
func (r *Raft) onAppendEntries(sender string, request Message) {
}

// --- Milestone 2: replication ---

// OnRequest is called when a client sends a command. It can arrive at any server.
func (r *Raft) OnRequest(client string, number int, command []string) {
}

// onAppendEntriesReply is called when a follower has answered.
func (r *Raft) onAppendEntriesReply(sender string, reply Message) {
}

// --- Milestone 3: log ---

// advanceCommitIndex is for you to call when a match index has risen.
func (r *Raft) advanceCommitIndex() {
}

// applyCommitted executes the entries after r.lastApplied that are committed. Answer a client with r.Reply.
func (r *Raft) applyCommitted() {
}

// execute executes a command such as ["SET", "x", "1"] on r.values, and returns its result.
func (r *Raft) execute(command []string) any {
	return nil
}

// --- Milestone 4: crashes ---

// Saved is what survives a crash.
type Saved struct {
}

// persist saves what must survive a crash, with r.Save.
func (r *Raft) persist() {
}

// onRestart is called when the server starts again. saved is what you saved last.
func (r *Raft) onRestart(saved Saved) {
}

// --- Milestone 5: clients ---

// executeOnce executes the request in a committed entry unless it was executed before, and returns its result.
func (r *Raft) executeOnce(entry Entry) any {
	return nil
}
