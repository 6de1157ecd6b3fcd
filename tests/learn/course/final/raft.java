// A solution in Java. It replaces the class at the end of the starter.

class Raft extends Server {
    record Entry(int term, String client, int number, List<String> command) {}
    record Saved(int term, String votedFor, List<Entry> log) {}
    record Session(int number, Object result) {}

    interface Message {
        int term();
    }

    record RequestVote(int term, int last, int lastTerm) implements Message {}
    record Vote(int term) implements Message {}
    record AppendEntries(int term, int previous, int previousTerm, List<Entry> entries, int commit) implements Message {}
    record Appended(int term, int index) implements Message {}
    record Refused(int term, int index) implements Message {}
    record NewerTerm(int term) implements Message {}

    private final List<String> peers = new ArrayList<>();
    private String votedFor;
    private List<Entry> log = new ArrayList<>();
    private int commitIndex;
    private Set<String> votes;
    private final Map<String, Integer> next = new HashMap<>(), match = new HashMap<>();
    private final Map<String, String> values = new HashMap<>();
    private final Map<String, Session> sessions = new HashMap<>();

    void onStart(Saved saved) {
        if (saved != null) {
            term = saved.term;
            votedFor = saved.votedFor;
            log = saved.log;
        }
        peers.addAll(servers);
        peers.remove(id);
        restartElectionTimer();
    }

    LogView inspect() {
        return new LogView(log, commitIndex).withVote(votedFor);
    }

    void persist() {
        save(new Saved(term, votedFor, log));
    }

    int termAt(int index) {
        return index < 1 || index > log.size() ? 0 : log.get(index - 1).term;
    }

    boolean isMajority(int count) {
        return 2 * count > servers.size();
    }

    void restartElectionTimer() {
        setTimer("election", 150 + 150 * random);
    }

    void onTimer(String name) {
        if (name.equals("heartbeat") && role == Role.LEADER) broadcast();
        if (!name.equals("election") || role == Role.LEADER) return;
        term++;
        role = Role.CANDIDATE;
        votedFor = id;
        votes = new HashSet<>(List.of(id));
        persist();
        restartElectionTimer();
        for (String peer : peers) send(peer, new RequestVote(term, log.size(), termAt(log.size())));
    }

    void onMessage(String sender, Message message) {
        if (message.term() > term) {
            if (role == Role.LEADER) restartElectionTimer();
            term = message.term();
            role = Role.FOLLOWER;
            votedFor = null;
            persist();
        }
        if (message.term() < term) {
            if (message instanceof RequestVote || message instanceof AppendEntries) send(sender, new NewerTerm(term));
        } else if (message instanceof RequestVote request) onRequestVote(sender, request);
        else if (message instanceof AppendEntries request) onAppendEntries(sender, request);
        else if (message instanceof Vote && role == Role.CANDIDATE) onVote(sender);
        else if (message instanceof Refused refused && role == Role.LEADER) onRefused(sender, refused.index);
        else if (message instanceof Appended appended && role == Role.LEADER) onAppended(sender, appended.index);
    }

    void onRequestVote(String candidate, RequestVote request) {
        int lastTerm = termAt(log.size());
        boolean isComplete = request.lastTerm > lastTerm || request.lastTerm == lastTerm && request.last >= log.size();
        if (!isComplete || votedFor != null && !votedFor.equals(candidate)) return;
        votedFor = candidate;
        persist();
        restartElectionTimer();
        send(candidate, new Vote(term));
    }

    void onVote(String voter) {
        votes.add(voter);
        if (!isMajority(votes.size())) return;
        role = Role.LEADER;
        for (String peer : peers) {
            next.put(peer, log.size() + 1);
            match.put(peer, 0);
        }
        broadcast();
    }

    void onRequest(String client, int number, List<String> command) {
        if (role != Role.LEADER) return;
        log.add(new Entry(term, client, number, command));
        persist();
        broadcast();
    }

    void broadcast() {
        setTimer("heartbeat", 50);
        for (String peer : peers) replicate(peer);
    }

    void replicate(String peer) {
        int previous = next.get(peer) - 1;
        send(peer, new AppendEntries(term, previous, termAt(previous), log.subList(previous, log.size()), commitIndex));
    }

    void onAppendEntries(String leader, AppendEntries request) {
        role = Role.FOLLOWER;
        restartElectionTimer();
        int index = request.previous;
        if (termAt(index) != request.previousTerm) {
            send(leader, new Refused(term, Math.min(index, log.size() + 1)));
            return;
        }
        for (Entry entry : request.entries) {
            if (termAt(++index) == entry.term) continue;
            log.subList(index - 1, log.size()).clear();
            log.add(entry);
        }
        if (!request.entries.isEmpty()) persist();
        commit(Math.min(request.commit, index));
        send(leader, new Appended(term, index));
    }

    void onRefused(String peer, int index) {
        if (index <= match.get(peer) || index >= next.get(peer)) return;
        next.put(peer, index);
        replicate(peer);
    }

    void onAppended(String peer, int index) {
        if (index <= match.get(peer)) return;
        match.put(peer, index);
        next.put(peer, index + 1);
        int copies = 1;
        for (int matched : match.values()) if (matched >= index) copies++;
        if (isMajority(copies) && termAt(index) == term) commit(index);
    }

    void commit(int index) {
        while (commitIndex < index) {
            Entry entry = log.get(commitIndex++);
            Session session = sessions.get(entry.client);
            if (session == null || entry.number > session.number) {
                session = new Session(entry.number, execute(entry.command));
                sessions.put(entry.client, session);
            }
            if (role == Role.LEADER) reply(entry.client, session.number, session.result);
        }
    }

    Object execute(List<String> command) {
        String verb = command.get(0), key = command.get(1);
        if (verb.equals("GET")) return values.get(key);
        if (verb.equals("APPEND")) return values.merge(key, command.get(2), String::concat).length();
        values.put(key, command.get(2));
        return "OK";
    }
}
