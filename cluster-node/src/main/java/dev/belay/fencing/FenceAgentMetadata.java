package dev.belay.fencing;

import java.io.IOException;
import java.io.StringReader;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import javax.xml.stream.XMLInputFactory;
import javax.xml.stream.XMLStreamConstants;
import javax.xml.stream.XMLStreamException;
import org.jspecify.annotations.Nullable;

/**
 * What agents say about themselves when they are called with {@code action=metadata}, and why some
 * are not believed: they answer "off" while the server runs.
 */
public final class FenceAgentMetadata {
    private static final String ROOT_ELEMENT = "<resource-agent";

    /**
     * Its {@code status} reads back the message that its {@code off} has left for the server, and
     * not whether anybody has read that.
     */
    private static final String SBD_AGENT = "fence_sbd";

    /**
     * An agent in its own words.
     *
     * @param name that of the standard agent, whatever its file is called
     */
    record Descriptor(String name, Set<String> actions) {
        /**
         * Some cut only a server's storage or a port of its switch. By the standard of fence agents
         * these, and only these, have no action {@code reboot}.
         */
        boolean leavesServersRunning() {
            return !actions.contains("reboot");
        }
    }

    /** By program, empty for one without metadata; those that did not answer are missing. */
    private final ConcurrentMap<String, Optional<Descriptor>> cache = new ConcurrentHashMap<>();

    /** Why the program is known already not to be believed; asks nobody. */
    Optional<String> cachedRejectionReason(String program) {
        return rejectionReason(program, cache.getOrDefault(program, Optional.empty()));
    }

    /**
     * Why the program is not believed. One without metadata is a person's own, and trusted.
     *
     * @throws IOException if it cannot be started
     */
    Optional<String> rejectionReason(String program, Duration timeout)
            throws IOException, InterruptedException {
        return rejectionReason(program, fetch(program, timeout));
    }

    private static Optional<String> rejectionReason(String program, Optional<Descriptor> descriptor) {
        if (program.endsWith("/" + SBD_AGENT)
                || program.equals(SBD_AGENT)
                || descriptor.filter(agent -> agent.name().equals(SBD_AGENT)).isPresent()) {
            return Optional.of(
                    program
                            + " only leaves a message for the server and reports 'off' before the server has read it. Use an agent that cuts the power");
        }
        return descriptor.filter(Descriptor::leavesServersRunning)
                .map(_ ->
                        program
                                + " has no 'reboot' action, so it only disconnects storage or a network port and leaves the server running. Use an agent that cuts the power");
    }

    /** Asks the program unless it has answered before. */
    Optional<Descriptor> fetch(String program, Duration timeout) throws IOException, InterruptedException {
        var cached = cache.get(program);
        if (cached != null) {
            return cached;
        }
        // Python warns on standard error, in the middle of the answer.
        var builder = new ProcessBuilder(program).redirectError(ProcessBuilder.Redirect.DISCARD);
        var call = FenceAgentCall.run(builder, Map.of(), "metadata", timeout);
        if (call.exitStatus().isEmpty()) {
            return Optional.empty();
        }
        var descriptor = parse(call.awaitOutput());
        cache.put(program, descriptor);
        return descriptor;
    }

    /** Empty: there is no whole list of actions in it. */
    static Optional<Descriptor> parse(String metadata) {
        int start = metadata.indexOf(ROOT_ELEMENT);
        if (start < 0) {
            return Optional.empty();
        }
        var factory = XMLInputFactory.newDefaultFactory();
        factory.setProperty(XMLInputFactory.SUPPORT_DTD, false);
        factory.setProperty(XMLInputFactory.IS_SUPPORTING_EXTERNAL_ENTITIES, false);
        try {
            var xml = factory.createXMLStreamReader(new StringReader(metadata.substring(start)));
            var name = "";
            var actions = new HashSet<String>();
            while (xml.hasNext()) {
                int event = xml.next();
                if (event == XMLStreamConstants.START_ELEMENT) {
                    switch (xml.getLocalName()) {
                        case "resource-agent" -> name = nullToEmpty(xml.getAttributeValue(null, "name"));
                        case "action" -> actions.add(nullToEmpty(xml.getAttributeValue(null, "name")));
                        default -> {
                            // Its parameters do not matter here.
                        }
                    }
                } else if (event == XMLStreamConstants.END_ELEMENT
                        && xml.getLocalName().equals("actions")) {
                    return Optional.of(new Descriptor(name, Set.copyOf(actions)));
                }
            }
            return Optional.empty();
        } catch (XMLStreamException _) {
            return Optional.empty();
        }
    }

    private static String nullToEmpty(@Nullable String attribute) {
        return attribute == null ? "" : attribute;
    }
}
