package dev.belay.cluster;

import dev.belay.model.Epoch;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Which builds of QEMU the other servers have, as each says of itself over its {@link Lifeline}.
 * What a server said last holds while it does not answer: it comes back with what it had.
 */
public final class QemusOfOthers extends PeerPoller<QemusOfOthers.Stock> implements OtherQemus {
    private static final String ASK = Lifeline.VERSION + " qemus";
    private static final String ASK_ONE = Lifeline.VERSION + " qemu ";
    private static final String ASK_MACHINE = Lifeline.VERSION + " machine ";
    private static final String NOTHING = "-";

    /** More would not fit into one line. */
    private static final int MOST = 4;

    record Stock(List<String> usable, List<String> running) {}

    /**
     * @param port that of the other nodes' lifelines
     */
    public QemusOfOthers(NodeDirectory directory, int port) {
        super(directory, port, ASK, Eviction.NEVER);
    }

    @Override
    public boolean areEverywhere(String build) {
        return others().allMatch(other -> other.usable().contains(build));
    }

    @Override
    public boolean areRunning(String build) {
        return others().anyMatch(other -> other.running().contains(build));
    }

    /** Those that are still in the cluster. */
    private Stream<Stock> others() {
        return directory.servers().stream().flatMap(node -> cached(node.name()).stream());
    }

    @Override
    public Optional<String> of(RunRight replica) {
        return directory.node(replica.server()).flatMap(node -> ask(node, ASK_ONE, replica));
    }

    @Override
    public Optional<String> machineType(RunRight replica) {
        return directory.node(replica.server()).flatMap(node -> ask(node, ASK_MACHINE, replica));
    }

    private Optional<String> ask(NodeDirectory.Node node, String prefix, RunRight replica) {
        try {
            var question = prefix + replica.vm() + " " + replica.epoch().value();
            var words = AskingOthers.answer(node, port, question).split(" ");
            return words.length == 3 && question.startsWith(words[0] + " " + words[1] + " ")
                    ? Optional.of(words[2]).filter(build -> !build.equals(NOTHING))
                    : Optional.empty();
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    @Override
    Optional<Stock> onReply(ServerName peer, String reply, Duration roundTrip) {
        var tokens = reply.split(" ");
        return tokens.length == 4 && reply.startsWith(ASK + " ")
                ? Optional.of(new Stock(builds(tokens[2]), builds(tokens[3])))
                : Optional.empty();
    }

    static void registerHandlers(Lifeline lifeline, QemuBuilds own) {
        lifeline.register(ASK, _ -> ASK + " " + line(own.usable()) + " " + line(own.running()));
        lifeline.register(ASK_ONE, line -> answer(line, own));
        lifeline.register(ASK_MACHINE, line -> answer(line, own));
    }

    private static String answer(String line, QemuBuilds own) {
        var words = line.split(" ");
        if (words.length != 4) {
            return Lifeline.VERSION + " refused expected '%s VM EPOCH'".formatted(words[1]);
        }
        try {
            var vm = new VmName(words[2]);
            var epoch = new Epoch(Long.parseLong(words[3]));
            return line.startsWith(ASK_MACHINE)
                    ? ASK_MACHINE + own.machineType(vm, epoch).orElse(NOTHING)
                    : ASK_ONE + own.of(vm, epoch).orElse(NOTHING);
        } catch (IllegalArgumentException _) {
            return Lifeline.VERSION + " refused not a VM and its epoch";
        }
    }

    private static String line(Collection<String> builds) {
        return builds.isEmpty() ? NOTHING : String.join(",", builds.stream().limit(MOST).toList());
    }

    private static List<String> builds(String line) {
        return line.equals(NOTHING) ? List.of() : List.of(line.split(","));
    }
}
