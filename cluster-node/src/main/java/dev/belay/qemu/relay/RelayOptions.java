package dev.belay.qemu.relay;

import dev.belay.os.ClassPath;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;

/**
 * The relay's command line.
 *
 * @param qemuPid the primary, which the relay does not outlive
 * @param primaryHasRewriter whether the primary took over from a primary of Belay 0.3.0
 * @param host the secondary's server, to which all ports refer
 */
public record RelayOptions(
        RelayFiles files,
        long qemuPid,
        boolean primaryHasRewriter,
        Duration firstInterval,
        Duration interval,
        String host,
        int migrationPort,
        int nbdPort,
        List<SecondaryNic> nics) {

    /** The memory limits exceed what four NICs, all disks and one checkpoint can hold together. */
    private static final List<String> JVM_OPTIONS =
            List.of(
                    "-Xms8m",
                    "-Xmn4m",
                    "-Xmx256m",
                    "-XX:MaxDirectMemorySize=288m",
                    "-XX:+UseSerialGC",
                    "-XX:TieredStopAtLevel=1",
                    "-XX:-UsePerfData",
                    "-XX:-UseContainerSupport",
                    "-XX:+DisableAttachMechanism",
                    "--enable-native-access=ALL-UNNAMED",
                    SendQueue.JVM_OPTION);

    /** The ports of one NIC. The relay's process cannot load the model's record for them. */
    public record SecondaryNic(int input, int output, int marker) {}

    /** Returns the command that starts a relay from the same JDK and build as this process. */
    public List<String> command() {
        var words = new ArrayList<Object>();
        words.add(Path.of(System.getProperty("java.home"), "bin", "java"));
        words.addAll(JVM_OPTIONS);
        Collections.addAll(words, "-cp", ClassPath.entryOf(Relay.class));
        Collections.addAll(words, Relay.class.getName(), files.directory() + "/", qemuPid);
        Collections.addAll(
                words, primaryHasRewriter, firstInterval.toMillis(), interval.toMillis());
        Collections.addAll(words, host, migrationPort, nbdPort);
        nics.forEach(nic -> Collections.addAll(words, nic.input(), nic.output(), nic.marker()));
        return words.stream().map(Object::toString).toList();
    }

    static RelayOptions parse(List<String> arguments) {
        var words = arguments.iterator();
        return new RelayOptions(
                new RelayFiles(Path.of(words.next())),
                nextInt(words),
                Boolean.parseBoolean(words.next()),
                Duration.ofMillis(nextInt(words)),
                Duration.ofMillis(nextInt(words)),
                words.next(),
                nextInt(words),
                nextInt(words),
                parseNics(words));
    }

    private static List<SecondaryNic> parseNics(Iterator<String> words) {
        var nics = new ArrayList<SecondaryNic>();
        while (words.hasNext()) {
            nics.add(new SecondaryNic(nextInt(words), nextInt(words), nextInt(words)));
        }
        return nics;
    }

    private static int nextInt(Iterator<String> words) {
        return Integer.parseInt(words.next());
    }
}
