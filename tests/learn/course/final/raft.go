// A solution in Go. It replaces the student's part of the starter.

type Entry struct {
	Term    int      `json:"term"`
	Client  string   `json:"client"`
	Number  int      `json:"number"`
	Command []string `json:"command"`
}

type Message struct {
	Type    string  `json:"type"`
	Term    int     `json:"term"`
	Index   int     `json:"index,omitempty"`
	LogTerm int     `json:"logTerm,omitempty"`
	Entries []Entry `json:"entries,omitempty"`
	Commit  int     `json:"commit,omitempty"`
}

type Saved struct {
	Term     int
	VotedFor string
	Log      []Entry
}

type session struct {
	number int
	result any
}

type Raft struct {
	Server
	peers       []string
	votedFor    string
	log         []Entry
	commitIndex int
	votes       map[string]bool
	next, match map[string]int
	values      map[string]string
	sessions    map[string]session
}

func (r *Raft) OnStart(saved *Saved) {
	if saved != nil {
		r.Term, r.votedFor, r.log = saved.Term, saved.VotedFor, saved.Log
	}
	for _, server := range r.Servers {
		if server != r.ID {
			r.peers = append(r.peers, server)
		}
	}
	r.values, r.sessions = map[string]string{}, map[string]session{}
	r.restartElectionTimer()
}

func (r *Raft) Inspect() *LogView {
	return &LogView{Log: r.log, CommitIndex: r.commitIndex, VotedFor: &r.votedFor}
}

func (r *Raft) persist() {
	r.Save(Saved{r.Term, r.votedFor, r.log})
}

func (r *Raft) post(server string, m Message) {
	m.Term = r.Term
	r.Send(server, m)
}

func (r *Raft) termAt(index int) int {
	if index < 1 || index > len(r.log) {
		return 0
	}
	return r.log[index-1].Term
}

func (r *Raft) isMajority(count int) bool {
	return 2*count > len(r.Servers)
}

func (r *Raft) restartElectionTimer() {
	r.SetTimer("election", 150+int(150*r.Random))
}

func (r *Raft) OnTimer(name string) {
	if name == "heartbeat" && r.Role == Leader {
		r.broadcast()
	}
	if name != "election" || r.Role == Leader {
		return
	}
	r.Term, r.Role, r.votedFor, r.votes = r.Term+1, Candidate, r.ID, map[string]bool{r.ID: true}
	r.persist()
	r.restartElectionTimer()
	for _, peer := range r.peers {
		r.post(peer, Message{Type: "RequestVote", Index: len(r.log), LogTerm: r.termAt(len(r.log))})
	}
}

func (r *Raft) OnMessage(sender string, m Message) {
	if m.Term > r.Term {
		if r.Role == Leader {
			r.restartElectionTimer()
		}
		r.Term, r.Role, r.votedFor = m.Term, Follower, ""
		r.persist()
	}
	switch {
	case m.Term < r.Term:
		if m.Type == "RequestVote" || m.Type == "AppendEntries" {
			r.post(sender, Message{Type: "NewerTerm"})
		}
	case m.Type == "RequestVote":
		r.onRequestVote(sender, m)
	case m.Type == "Vote" && r.Role == Candidate:
		r.onVote(sender)
	case m.Type == "AppendEntries":
		r.onAppendEntries(sender, m)
	case m.Type == "Refused" && r.Role == Leader && r.match[sender] < m.Index && m.Index < r.next[sender]:
		r.next[sender] = m.Index
		r.replicate(sender)
	case m.Type == "Appended" && r.Role == Leader && r.match[sender] < m.Index:
		r.onAppended(sender, m.Index)
	}
}

func (r *Raft) onRequestVote(candidate string, m Message) {
	lastTerm := r.termAt(len(r.log))
	isComplete := m.LogTerm > lastTerm || m.LogTerm == lastTerm && m.Index >= len(r.log)
	if isComplete && (r.votedFor == "" || r.votedFor == candidate) {
		r.votedFor = candidate
		r.persist()
		r.restartElectionTimer()
		r.post(candidate, Message{Type: "Vote"})
	}
}

func (r *Raft) onVote(voter string) {
	r.votes[voter] = true
	if !r.isMajority(len(r.votes)) {
		return
	}
	r.Role, r.next, r.match = Leader, map[string]int{}, map[string]int{}
	for _, peer := range r.peers {
		r.next[peer] = len(r.log) + 1
	}
	r.broadcast()
}

func (r *Raft) OnRequest(client string, number int, command []string) {
	if r.Role == Leader {
		r.log = append(r.log, Entry{r.Term, client, number, command})
		r.persist()
		r.broadcast()
	}
}

func (r *Raft) broadcast() {
	r.SetTimer("heartbeat", 50)
	for _, peer := range r.peers {
		r.replicate(peer)
	}
}

func (r *Raft) replicate(peer string) {
	previous := r.next[peer] - 1
	r.Send(peer, Message{"AppendEntries", r.Term, previous, r.termAt(previous), r.log[previous:], r.commitIndex})
}

func (r *Raft) onAppendEntries(leader string, m Message) {
	r.Role = Follower
	r.restartElectionTimer()
	if r.termAt(m.Index) != m.LogTerm {
		r.post(leader, Message{Type: "Refused", Index: min(m.Index, len(r.log)+1)})
		return
	}
	index := m.Index
	for _, entry := range m.Entries {
		index++
		if r.termAt(index) != entry.Term {
			r.log = append(r.log[:index-1], entry)
		}
	}
	if len(m.Entries) > 0 {
		r.persist()
	}
	r.commit(min(m.Commit, index))
	r.post(leader, Message{Type: "Appended", Index: index})
}

func (r *Raft) onAppended(peer string, index int) {
	r.match[peer], r.next[peer] = index, index+1
	copies := 1
	for _, match := range r.match {
		if match >= index {
			copies++
		}
	}
	if r.isMajority(copies) && r.termAt(index) == r.Term {
		r.commit(index)
	}
}

func (r *Raft) commit(index int) {
	for ; r.commitIndex < index; r.commitIndex++ {
		entry := r.log[r.commitIndex]
		if entry.Number > r.sessions[entry.Client].number {
			r.sessions[entry.Client] = session{entry.Number, r.execute(entry.Command)}
		}
		if last := r.sessions[entry.Client]; r.Role == Leader {
			r.Reply(entry.Client, last.number, last.result)
		}
	}
}

func (r *Raft) execute(command []string) any {
	key := command[1]
	switch command[0] {
	case "SET":
		r.values[key] = command[2]
		return "OK"
	case "APPEND":
		r.values[key] += command[2]
		return len(r.values[key])
	}
	if value, exists := r.values[key]; exists {
		return value
	}
	return nil
}

func min(a, b int) int {
	if a < b {
		return a
	}
	return b
}
