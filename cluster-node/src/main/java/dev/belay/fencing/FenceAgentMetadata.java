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
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.xml.stream.XMLInputFactory;
import javax.xml.stream.XMLStreamConstants;
import javax.xml.stream.XMLStreamException;
import org.jspecify.annotations.Nullable;

/**
 * Fetches and caches the metadata of fence agents, the programs that power off failed servers. The
 * metadata is used to reject unsafe agents, which can report "off" while the server is still
 * running.
 */
public final class FenceAgentMetadata {
    private static final String ROOT_ELEMENT = "<resource-agent";

    /**
     * This agent is unsafe. Its {@code off} action only writes a message for the server. Its {@code
     * status} action reads that message back, and does not check whether the server has powered
     * off.
     */
    private static final String SBD_AGENT = "fence_sbd";

    /**
     * The relevant parts of an agent's metadata.
     *
     * @param name the agent's standard name, regardless of its file name
     */
    record Descriptor(String name, Set<String> actions) {
        /**
         * Returns whether the agent only disconnects storage or a switch port. By convention, such
         * agents omit the {@code reboot} action, and all other agents have it.
         */
        boolean leavesServersRunning() {
            return !actions.contains("reboot");
        }
    }

    /**
     * Keyed by program. The value is empty if the program has no metadata. Nothing is cached if the
     * program times out.
     */
    private final ConcurrentMap<String, Optional<Descriptor>> cache = new ConcurrentHashMap<>();

    /**
     * Returns why the program cannot be trusted, based only on its name and any cached metadata.
     */
    Optional<String> cachedRejectionReason(String program) {
        return rejectionReason(program, cache.getOrDefault(program, Optional.empty()));
    }

    /**
     * Returns why the program cannot be trusted, or empty if no reason is known. A program that
     * prints no metadata is assumed to be the operator's own script and is trusted. A standard
     * agent that times out is not, because its metadata might have rejected it (safety rule 15).
     *
     * @throws IOException if the program cannot be started
     */
    Optional<String> rejectionReason(String program, Duration timeout)
            throws IOException, InterruptedException {
        fetch(program, timeout);
        if (FenceAgentProgram.isStandardAgent(program) && !cache.containsKey(program)) {
            return Optional.of(
                    program
                            + " did not print its metadata in time, so it is not known to cut the power");
        }
        return cachedRejectionReason(program);
    }

    private static Optional<String> rejectionReason(
            String program, Optional<Descriptor> descriptor) {
        if (program.endsWith("/" + SBD_AGENT)
                || program.equals(SBD_AGENT)
                || descriptor.filter(agent -> agent.name().equals(SBD_AGENT)).isPresent()) {
            return Optional.of(
                    program
                            + " only leaves a message for the server and reports 'off' before the server has read it. Use an agent that cuts the power");
        }
        return descriptor
                .filter(Descriptor::leavesServersRunning)
                .map(_ ->
                        program
                                + " has no 'reboot' action, so it only disconnects storage or a network port and leaves the server running. Use an agent that cuts the power");
    }

    Optional<Descriptor> fetch(String program, Duration timeout)
            throws IOException, InterruptedException {
        var cached = cache.get(program);
        if (cached != null) {
            return cached;
        }
        // Most agents are Python scripts, whose warnings on standard error must not mix with the
        // XML.
        var builder = new ProcessBuilder(program).redirectError(ProcessBuilder.Redirect.DISCARD);
        var call = FenceAgentCall.run(builder, Map.of(), "metadata", timeout);
        if (call.exitStatus().isEmpty()) {
            return Optional.empty();
        }
        try {
            var descriptor = parse(call.output().get(1, TimeUnit.SECONDS));
            cache.put(program, descriptor);
            return descriptor;
        } catch (ExecutionException | TimeoutException _) {
            return Optional.empty();
        }
    }

    /** Parses the XML. Returns empty if it contains no complete list of actions. */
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
                        case "resource-agent" ->
                                name = nullToEmpty(xml.getAttributeValue(null, "name"));
                        case "action" ->
                                actions.add(nullToEmpty(xml.getAttributeValue(null, "name")));
                        default -> {
                            // Ignore other elements.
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
