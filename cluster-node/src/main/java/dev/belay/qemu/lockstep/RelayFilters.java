package dev.belay.qemu.lockstep;

import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.relay.NicStream;
import dev.belay.qemu.relay.RelayFiles;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairQmp.Command;
import java.util.List;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The QEMU filters that pass a primary's frames through the relay. In each direction, one filter
 * captures frames and a later one injects them again. All methods block.
 *
 * <p>The IDs are those that Belay 0.3.0 uses for its own filters, so the same steps detach a
 * primary that it has set up.
 */
public record RelayFilters(PairQmp qmp, int nicCount) {
    private record Filter(NicStream stream, String idPrefix, String chardevPrefix) {}

    private static final Filter CAPTURE_INPUT =
            new Filter(NicStream.FROM_NETWORK, "m0-", "mirror0-");
    private static final Filter INJECT_INPUT =
            new Filter(NicStream.TO_GUEST, "comp0-", "compare1-");
    private static final Filter CAPTURE_OUTPUT =
            new Filter(NicStream.FROM_GUEST, "redire1-", "compare0-");
    private static final Filter INJECT_OUTPUT =
            new Filter(NicStream.TO_NETWORK, "redire0-", "compareout-");
    private static final List<Filter> FILTERS =
            List.of(CAPTURE_INPUT, INJECT_INPUT, CAPTURE_OUTPUT, INJECT_OUTPUT);

    private static final List<String> LEGACY_OBJECT_PREFIXES = List.of("iocmp-", "held0-");
    private static final List<String> LEGACY_CHARDEV_PREFIXES =
            List.of("compare0in-", "compareout0-", "held0-");

    /** Connects QEMU to the relay, which does not affect traffic yet. */
    public void connect(RelayFiles files) {
        runForEachNic(nic -> FILTERS.stream().map(filter -> chardevCommand(filter, nic, files)));
        runForEachNic(nic ->
                Stream.of(
                        filterCommand(INJECT_INPUT, nic, "tx", "indev", "head"),
                        filterCommand(INJECT_OUTPUT, nic, "rx", "indev", "head")));
    }

    /** Input passes a NIC's filters from first to last, and output from last to first. */
    public void startCapturing() {
        runForEachNic(nic ->
                Stream.of(
                        filterCommand(CAPTURE_INPUT, nic, "tx", "outdev", "head"),
                        filterCommand(
                                CAPTURE_OUTPUT,
                                nic,
                                "rx",
                                "outdev",
                                "id=" + INJECT_OUTPUT.idPrefix() + nic)));
    }

    /** Lets new frames bypass the relay, which can still inject the ones that it holds. */
    public void stopCapturing() {
        qmp.removeObjects(ids(Stream.of(CAPTURE_INPUT.idPrefix(), CAPTURE_OUTPUT.idPrefix())));
    }

    public void stopInjecting() {
        qmp.removeObjects(ids(Stream.of(INJECT_INPUT.idPrefix(), INJECT_OUTPUT.idPrefix())));
    }

    public void disconnect() {
        qmp.removeObjects(ids(LEGACY_OBJECT_PREFIXES.stream()));
        qmp.removeChardevs(
                ids(
                        Stream.concat(
                                LEGACY_CHARDEV_PREFIXES.stream(),
                                FILTERS.stream().map(Filter::chardevPrefix))));
    }

    /** Returns whether Belay 0.3.0 connects this character device directly to the secondary. */
    public static boolean isLegacyPeerChardev(String id) {
        return id.startsWith(CAPTURE_INPUT.chardevPrefix())
                || id.startsWith(INJECT_INPUT.chardevPrefix());
    }

    private List<String> ids(Stream<String> prefixes) {
        return prefixes.flatMap(
                        prefix -> IntStream.range(0, nicCount).mapToObj(nic -> prefix + nic))
                .toList();
    }

    private void runForEachNic(Function<Integer, Stream<Command>> commands) {
        qmp.runAll(IntStream.range(0, nicCount).boxed().flatMap(commands));
    }

    private static Command chardevCommand(Filter filter, int nic, RelayFiles files) {
        var arguments = QmpClient.arguments().put("id", filter.chardevPrefix() + nic);
        arguments
                .putObject("backend")
                .put("type", "socket")
                .putObject("data")
                .put("server", false)
                .putObject("addr")
                .put("type", "unix")
                .putObject("data")
                .put("path", files.nicSocket(nic, filter.stream()).toString());
        return new Command("chardev-add", arguments);
    }

    private static Command filterCommand(
            Filter filter, int nic, String queue, String chardevProperty, String position) {
        return new Command(
                "object-add",
                QmpClient.arguments()
                        .put("qom-type", "filter-redirector")
                        .put("id", filter.idPrefix() + nic)
                        .put("netdev", "hn" + nic)
                        .put("queue", queue)
                        .put(chardevProperty, filter.chardevPrefix() + nic)
                        .put("position", position)
                        .put("vnet_hdr_support", true));
    }
}
