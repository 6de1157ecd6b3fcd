// Step 6, the whole node, in Java 17 or newer (Figure 3.1 and section 6.3 of Ongaro's dissertation; Figure 2 and
// section 8 of the paper).
//
// Write a key-value store on Raft, with elections, the log and persistence, but without membership changes. Keep all
// state in fields of Raft that are not static: a server that restarts is a new object. Use no threads, and neither the
// real clock nor Math.random(), so that runs repeat.
//
// This file runs already. Your part is at the end, and has a section of empty methods for each of five milestones:
// elections, replication, log, crashes and clients. Check it now: the check says what to write, and takes one
// milestone at a time. The methods are named after your functions of steps 1 to 3, and follow the same rules, but
// send their replies themselves. You may change the skeleton and the messages, too.
//
//     id                             its name, such as "s1"
//     servers                        the names of all servers, with its own
//     send(server, message)          sends a copy of a record that implements Message
//     reply(client, number, result)  answers a request with a string, a whole number or null
//     setTimer(name, ms)             calls onTimer once after this time; replaces the timer of the same name
//     cancelTimer(name)              stops a timer
//     save(saved)                    writes a copy of a Saved to the disk, in place of the one before
//     now                            its clock in milliseconds
//     random                         a number from 0 to 1, which is new for each event
//     role                           you set it to Role.FOLLOWER, Role.CANDIDATE or Role.LEADER
//     term                           you set it to the current term
//
// A server can crash at any moment, even between a send and the save that follows it. A clock can stand still for a
// while, and messages can be late, arrive twice, or never. In a healthy network a message takes 10 ms, so heartbeats
// every 50 ms and election timeouts of 150 to 300 ms work well; keep timeouts below one second.
//
// A client numbers its requests 1, 2, 3, and sends each one again, to any server, until it has an answer. Execute it
// only once. A server that is not the leader may ignore it. The commands and their results are:
//
//     ["GET", key]            the value, or null if there is none
//     ["SET", key, value]     "OK"
//     ["APPEND", key, text]   the length of the value after the text was added to its end; a missing value is empty
//
// The check sends only ASCII, so a length in bytes and one in characters are the same. Snapshots are optional, and are
// judged if you add --snapshots.
//
//     tf-raft learn check node Node.java    build and test this file; it shows what you print
//     tf-raft learn debug node Node.java    step through a run, with your prints and the fields of Raft
//     tf-raft learn run node Node.java      a cluster of these nodes, with a picture
//     tf-raft learn hint node               a hint for your milestone, and one more each time

import java.io.*;
import java.lang.reflect.*;
import java.nio.charset.StandardCharsets;
import java.util.*;

// --- The protocol (docs/node-protocol.md). Your part is the class Raft at the end. ---

class Node {
    record Event(String type, long id, long now, double random, Boolean inspect, String server, List<String> servers,
            Raft.Saved saved, String name, String from, Raft.Message message, String client, Integer number,
            List<String> command) {}

    public static void main(String[] arguments) throws IOException {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var output = new FileOutputStream(FileDescriptor.out);
        System.setOut(System.err); // Keeps System.out.println out of the answers.
        Server server = null;
        for (String line; (line = input.readLine()) != null; ) {
            var event = (Event) Records.unpack(Json.parse(line), Event.class);
            if (event.type().equals("start")) server = new Raft();
            var answer = Json.write(server.answerTo(event), new StringBuilder()).append('\n');
            output.write(answer.toString().getBytes(StandardCharsets.UTF_8));
        }
    }
}

enum Role { FOLLOWER, PRE_CANDIDATE, CANDIDATE, LEADER }

/** The log has no placeholder for index 0. snapshotIndex entries were discarded before it; commitIndex counts them. */
record LogView(List<Raft.Entry> log, long commitIndex, long snapshotIndex, String votedFor) {
    LogView(List<Raft.Entry> log, long commitIndex) {
        this(log, commitIndex, 0);
    }

    LogView(List<Raft.Entry> log, long commitIndex, long snapshotIndex) {
        this(log, commitIndex, snapshotIndex, null);
    }

    /** Also shows the vote of the current term: a server, or null if there is none. */
    LogView withVote(String server) {
        return new LogView(log, commitIndex, snapshotIndex, server == null ? "" : server);
    }
}

/** Connects a Raft to the network, the disk and the clock. */
abstract class Server {
    String id;
    List<String> servers;
    long now;
    double random;
    Role role = Role.FOLLOWER;
    int term;
    private List<Object> actions;

    abstract void onStart(Raft.Saved saved);
    abstract void onTimer(String name);
    abstract void onMessage(String sender, Raft.Message message);
    abstract void onRequest(String client, int number, List<String> command);
    abstract LogView inspect();

    final void send(String to, Raft.Message message) {
        actions.add(Json.object("type", "send", "to", to, "message", Records.pack(message, Raft.Message.class)));
    }

    final void reply(String client, long number, Object result) {
        actions.add(Json.object("type", "reply", "client", client, "number", number, "result", result));
    }

    final void setTimer(String name, double ms) {
        actions.add(Json.object("type", "set_timer", "name", name, "ms", ms));
    }

    final void cancelTimer(String name) {
        actions.add(Json.object("type", "cancel_timer", "name", name));
    }

    final void save(Raft.Saved saved) {
        actions.add(Json.object("type", "save", "value", Records.pack(saved, Raft.Saved.class)));
    }

    final Object answerTo(Node.Event event) {
        now = event.now();
        random = event.random();
        actions = new ArrayList<>();
        switch (event.type()) {
            case "start" -> {
                id = event.server();
                servers = event.servers();
                onStart(event.saved());
            }
            case "timer" -> onTimer(event.name());
            case "message" -> onMessage(event.from(), event.message());
            case "request" -> onRequest(event.client(), event.number(), event.command());
        }
        String roleName = role.name().toLowerCase(Locale.ROOT).replace('_', '-');
        var answer = Json.object("id", event.id(), "role", roleName, "term", term, "actions", actions);
        LogView view = inspect();
        if (view != null) {
            answer.put("log", Records.pack(view.log(), Raft.Entry[].class));
            answer.put("commit_index", view.commitIndex());
            if (view.snapshotIndex() != 0) answer.put("snapshot_index", view.snapshotIndex());
            if (view.votedFor() != null) answer.put("voted_for", view.votedFor());
        }
        if (Boolean.TRUE.equals(event.inspect())) answer.put("state", new Variables().describe(this, 0));
        return answer;
    }
}

/** Converts between JSON text and maps, lists, strings, numbers, booleans and null. */
final class Json {
    private final String text;
    private int at;

    private Json(String text) {
        this.text = text;
    }

    static Map<String, Object> object(Object... pairs) {
        var object = new LinkedHashMap<String, Object>();
        for (int i = 0; i < pairs.length; i += 2) object.put((String) pairs[i], pairs[i + 1]);
        return object;
    }

    static StringBuilder write(Object value, StringBuilder out) {
        if (value == null || value instanceof Number || value instanceof Boolean) return out.append(value);
        int count = 0;
        if (value instanceof Map<?, ?> map) {
            out.append('{');
            for (var entry : map.entrySet()) {
                write(entry.getKey(), count++ > 0 ? out.append(',') : out);
                write(entry.getValue(), out.append(':'));
            }
            return out.append('}');
        }
        if (value instanceof List<?> list) {
            out.append('[');
            for (Object item : list) write(item, count++ > 0 ? out.append(',') : out);
            return out.append(']');
        }
        out.append('"');
        for (char c : value.toString().toCharArray()) {
            if (c == '"' || c == '\\') out.append('\\');
            if (c < ' ') out.append(String.format("\\u%04x", (int) c));
            else out.append(c);
        }
        return out.append('"');
    }

    static Object parse(String text) {
        return new Json(text).next();
    }

    private boolean take(char wanted) {
        while (" \t,:".indexOf(text.charAt(at)) >= 0) at++;
        boolean found = text.charAt(at) == wanted;
        if (found) at++;
        return found;
    }

    private Object next() {
        if (take('"')) {
            var string = new StringBuilder();
            for (char c; (c = text.charAt(at++)) != '"'; ) {
                if (c != '\\') string.append(c);
                else if ((c = text.charAt(at++)) == 'u') string.append((char) Integer.parseInt(text, at, at += 4, 16));
                else string.append("\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(c)));
            }
            return string.toString();
        }
        if (take('{')) {
            var object = object();
            while (!take('}')) object.put((String) next(), next());
            return object;
        }
        if (take('[')) {
            var list = new ArrayList<>();
            while (!take(']')) list.add(next());
            return list;
        }
        int start = at;
        while (at < text.length() && " \t,]}".indexOf(text.charAt(at)) < 0) at++;
        String word = text.substring(start, at);
        if (word.equals("null")) return null;
        if (word.equals("true") || word.equals("false")) return Boolean.valueOf(word);
        if (word.contains(".") || word.contains("e") || word.contains("E")) return Double.valueOf(word);
        long number = Long.parseLong(word);
        return number == (int) number ? (Object) (int) number : (Object) number;
    }
}

/** Converts between records and the values of Json. A record names its class unless that is the declared type. */
final class Records {
    private static final String IN_RAFT = Raft.class.getName().concat("$");
    private static final Map<Class<?>, List<Field>> FIELDS = new HashMap<>();
    private static final Map<Class<?>, Constructor<?>> CONSTRUCTORS = new HashMap<>();

    static Object pack(Object value, Type type) {
        if (value == null || value instanceof String || value instanceof Number || value instanceof Boolean) {
            return value;
        }
        if (value instanceof Enum<?> constant) return constant.name();
        if (value instanceof Character) return value.toString();
        if (value instanceof Collection || value.getClass().isArray()) {
            var list = new ArrayList<>();
            for (Object item : itemsOf(value)) list.add(pack(item, partOf(type, 0)));
            return list;
        }
        var object = Json.object();
        if (value instanceof Map<?, ?> map) {
            for (var entry : map.entrySet()) {
                Object key = pack(entry.getKey(), partOf(type, 0));
                if (!hasTextKeys(type)) key = Json.write(key, new StringBuilder());
                object.put(String.valueOf(key), pack(entry.getValue(), partOf(type, 1)));
            }
            return object;
        }
        Class<?> kind = value.getClass();
        if (!kind.isRecord()) throw new IllegalArgumentException(kind + " must be a record to be sent or saved");
        if (type == Raft.Message.class) object.put("type", kind.getSimpleName());
        for (Field field : fieldsOf(kind)) object.put(field.getName(), pack(get(field, value), field.getGenericType()));
        if (kind != classOf(type) && !kind.getName().equals(classNameIn(object, type))) {
            object.put("@class", kind.getName());
        }
        return object;
    }

    static Object unpack(Object value, Type type) {
        Class<?> kind = classOf(type);
        if (value instanceof Number number) {
            if (kind == Long.class) return number.longValue();
            if (kind == float.class || kind == Float.class) return number.floatValue();
            if (kind == short.class || kind == Short.class) return number.shortValue();
            if (kind == byte.class || kind == Byte.class) return number.byteValue();
        } else if (value instanceof String text) {
            if (kind == char.class || kind == Character.class) return text.charAt(0);
            if (!kind.isEnum()) return text;
            for (Object constant : kind.getEnumConstants()) if (pack(constant, kind).equals(text)) return constant;
        } else if (value instanceof List<?> list) {
            var items = new ArrayList<>();
            for (Object item : list) items.add(unpack(item, partOf(type, 0)));
            if (kind.isInstance(items)) return items;
            if (SortedSet.class.isAssignableFrom(kind)) return new TreeSet<>(items);
            if (Set.class.isAssignableFrom(kind)) return new LinkedHashSet<>(items);
            if (!kind.isArray()) return kind == ArrayDeque.class ? new ArrayDeque<>(items) : new LinkedList<>(items);
            Object array = Array.newInstance(kind.getComponentType(), items.size());
            for (int i = 0; i < items.size(); i++) Array.set(array, i, items.get(i));
            return array;
        } else if (value instanceof Map<?, ?> object) {
            if (kind.isRecord() || classNameIn(object, type) != null) return recordOf(object, kind);
            Map<Object, Object> map = SortedMap.class.isAssignableFrom(kind) ? new TreeMap<>() : new LinkedHashMap<>();
            for (var entry : object.entrySet()) {
                Object key = hasTextKeys(type) ? entry.getKey() : Json.parse((String) entry.getKey());
                map.put(unpack(key, partOf(type, 0)), unpack(entry.getValue(), partOf(type, 1)));
            }
            return map;
        }
        return value;
    }

    private static Object recordOf(Map<?, ?> object, Class<?> kind) {
        try {
            if (!kind.isRecord()) kind = Class.forName(classNameIn(object, kind));
            var types = new ArrayList<Class<?>>();
            var values = new ArrayList<>();
            for (Field field : fieldsOf(kind)) {
                types.add(field.getType());
                values.add(unpack(object.get(field.getName()), field.getGenericType()));
            }
            if (!CONSTRUCTORS.containsKey(kind)) {
                CONSTRUCTORS.put(kind, kind.getDeclaredConstructor(types.toArray(new Class<?>[0])));
                CONSTRUCTORS.get(kind).setAccessible(true);
            }
            return CONSTRUCTORS.get(kind).newInstance(values.toArray());
        } catch (ReflectiveOperationException | IllegalArgumentException error) {
            throw new IllegalArgumentException(kind + " cannot be made of " + object, error);
        }
    }

    private static String classNameIn(Map<?, ?> object, Type type) {
        if (object.get("@class") instanceof String name) return name;
        return type == Raft.Message.class ? IN_RAFT.concat(String.valueOf(object.get("type"))) : null;
    }

    private static boolean hasTextKeys(Type map) {
        return classOf(partOf(map, 0)).isAssignableFrom(String.class);
    }

    private static Class<?> classOf(Type type) {
        if (type instanceof ParameterizedType generic) return (Class<?>) generic.getRawType();
        return type instanceof Class<?> kind ? kind : Object.class;
    }

    private static Type partOf(Type type, int index) {
        if (type instanceof ParameterizedType generic) return generic.getActualTypeArguments()[index];
        return classOf(type).isArray() ? classOf(type).getComponentType() : Object.class;
    }

    static Collection<?> itemsOf(Object value) {
        return value instanceof Collection<?> items ? items : new AbstractList<Object>() {
            public Object get(int index) { return Array.get(value, index); }
            public int size() { return Array.getLength(value); }
        };
    }

    static List<Field> fieldsOf(Class<?> kind) {
        if (kind == Server.class || kind == Object.class) return List.of();
        if (!FIELDS.containsKey(kind)) {
            var fields = new ArrayList<>(fieldsOf(kind.getSuperclass()));
            for (Field field : kind.getDeclaredFields()) {
                boolean isOwn = !Modifier.isStatic(field.getModifiers()) && !field.isSynthetic();
                if (isOwn && field.trySetAccessible()) fields.add(field);
            }
            FIELDS.put(kind, fields);
        }
        return FIELDS.get(kind);
    }

    static Object get(Field field, Object owner) {
        try {
            return field.get(owner);
        } catch (IllegalAccessException error) {
            throw new IllegalStateException(error);
        }
    }
}

/** Describes any object for the debugger. The depth and the room for each field cut off cycles and huge values. */
final class Variables {
    private int room = 1;

    Object describe(Object value, int depth) {
        if (--room < 0 || depth > 8 || depth > 0 && value instanceof Server) return "...";
        if (value == null || value instanceof Boolean) return value;
        try {
            boolean isOfJava = value.getClass().getModule() != Raft.class.getModule();
            if (isOfJava && value instanceof Number number && Double.isFinite(number.doubleValue())) return value;
            if (value instanceof Collection || value.getClass().isArray()) {
                var list = new ArrayList<>();
                for (var items = Records.itemsOf(value).iterator(); room >= 0 && items.hasNext(); ) {
                    list.add(describe(items.next(), depth + 1));
                }
                return list;
            }
            var object = Json.object();
            if (value instanceof Map<?, ?> map) {
                for (var entry : map.entrySet()) {
                    if (room < 0) break;
                    String key = String.valueOf(describe(entry.getKey(), depth + 1));
                    object.put(key, describe(entry.getValue(), depth + 1));
                }
                return object;
            }
            if (isOfJava || value instanceof Enum) {
                String text = String.format("%.2000s", value);
                room -= text.length() / 10;
                return text;
            }
            for (Field field : Records.fieldsOf(value.getClass())) {
                if (depth == 0) room = 10_000;
                object.put(field.getName(), describe(Records.get(field, value), depth + 1));
            }
            return object;
        } catch (RuntimeException | StackOverflowError error) {
            return error.getClass().getSimpleName();
        }
    }
}

// --- Your Raft ---

class Raft extends Server {
    // --- The skeleton: state, timers and messages ---

    // Records can have numbers, booleans, strings, enums, arrays, lists, sets, maps and other records.

    /** An entry of the log. */
    record Entry(int term, String client, int number, List<String> command) {}

    /** Each kind of message is a record. Send one as in send("s2", new RequestVoteReply(term, true)). */
    interface Message {
        int term();
    }

    // The fields about the log matter in milestones 2 and 3. Until then, send 0 and List.of().
    record RequestVote(int term, int lastLogIndex, int lastLogTerm) implements Message {}
    record RequestVoteReply(int term, boolean voteGranted) implements Message {}
    record AppendEntries(int term, int prevLogIndex, int prevLogTerm, List<Entry> entries, int leaderCommit)
            implements Message {}
    record AppendEntriesReply(int term, boolean success, int matchIndex) implements Message {}

    List<String> others = new ArrayList<>();
    String votedFor; // null if it has not voted in this term
    Set<String> votesGranted = new HashSet<>();
    List<Entry> log = new ArrayList<>(); // Entries are numbered from 1, so entry 1 is log.get(0).
    int commitIndex;
    int lastApplied; // The index of the last entry that it has executed.
    Map<String, Integer> nextIndex = new HashMap<>();
    Map<String, Integer> matchIndex = new HashMap<>();
    Map<String, String> values = new HashMap<>(); // The store: the value of each key.

    /** The server starts, with an empty memory and no timers. saved is what you saved last, or null. */
    @Override
    void onStart(Saved saved) {
        others.addAll(servers);
        others.remove(id);
        if (saved != null) onRestart(saved);
        restartElectionTimer();
    }

    /** The timer of this name has elapsed. It fires again only if you set it again. */
    @Override
    void onTimer(String name) {
        if (name.equals("election") && role != Role.LEADER) onElectionTimeout();
        else if (name.equals("heartbeat") && role == Role.LEADER) sendHeartbeats();
        else if (!name.equals("election") && !name.equals("heartbeat")) {
            throw new IllegalArgumentException("unknown timer " + name);
        }
    }

    /** A message of the server sender has arrived. */
    @Override
    void onMessage(String sender, Message message) {
        seeTerm(message.term());
        if (message instanceof RequestVote request) onRequestVote(sender, request);
        else if (message instanceof RequestVoteReply reply) onRequestVoteReply(sender, reply);
        else if (message instanceof AppendEntries request) onAppendEntries(sender, request);
        else if (message instanceof AppendEntriesReply reply) onAppendEntriesReply(sender, reply);
        else throw new IllegalArgumentException("unknown message type " + message.getClass().getSimpleName());
    }

    /** Shows your log and vote to the check. */
    @Override
    LogView inspect() {
        return new LogView(log, commitIndex).withVote(votedFor);
    }

    void restartElectionTimer() {
        setTimer("election", 150 + 150 * random);
    }

    /** The term of an entry: 0 for index 0, -1 if there is no such entry. */
    int termAt(int index) {
        if (index == 0) return 0;
        return index < 0 || index > log.size() ? -1 : log.get(index - 1).term();
    }

    // --- Milestone 1: elections ---

    /** A message with this term has arrived. This runs before the method for the message. */
    void seeTerm(int messageTerm) {}

    /** The election timeout has elapsed without a message from a leader. */
    void onElectionTimeout() {}

    /** A candidate asks for a vote. */
    void onRequestVote(String sender, RequestVote request) {}

    /** A server has answered your RequestVote. */
    void onRequestVoteReply(String sender, RequestVoteReply reply) {}

    /** You are the leader, and it is time to send an AppendEntries to each follower. */
    void sendHeartbeats() {}

    /** A leader sends a heartbeat. From milestone 2 on, it has entries. */
    void onAppendEntries(String sender, AppendEntries request) {}

    // --- Milestone 2: replication ---

    /** A client sends a command. It can arrive at any server. */
    @Override
    void onRequest(String client, int number, List<String> command) {}

    /** A follower has answered. */
    void onAppendEntriesReply(String sender, AppendEntriesReply reply) {}

    // --- Milestone 3: log ---

    /** Call it when a match index has risen. */
    void advanceCommitIndex() {}

    /** Execute the entries after lastApplied that are committed. Answer a client with reply(). */
    void applyCommitted() {}

    /** Execute a command such as ["SET", "x", "1"] on values, and return its result. */
    Object execute(List<String> command) {
        return null;
    }

    // --- Milestone 4: crashes ---

    /** What survives a crash. */
    record Saved() {}

    /** Save what must survive a crash, with save(). */
    void persist() {}

    /** The server starts again. saved is what you saved last. */
    void onRestart(Saved saved) {}

    // --- Milestone 5: clients ---

    /** Execute the request in a committed entry unless it was executed before, and return its result. */
    Object executeOnce(Entry entry) {
        return null;
    }
}
