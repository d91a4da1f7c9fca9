package dev.belay.lab;

import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;

/** The current status of a {@link Lab}, a test cluster on one machine. */
public record LabStatus(String name, Path directory, List<Node> nodes) {
    public boolean isReady() {
        return nodes.stream().allMatch(node -> node.state == State.READY);
    }

    public enum State {
        /** The node has joined the cluster and can write to the replicated log. */
        READY("ready"),
        /** The node's JVM is running, but its readiness check fails or times out. */
        NOT_READY("not-ready"),
        /** The node's JVM has exited and is about to be restarted. */
        RESTARTING("restarting"),
        /** All processes of the node are suspended by SIGSTOP. */
        PAUSED("paused"),
        /** Only the node's JVM is suspended by SIGSTOP. */
        HUNG("hung"),
        /** The node's JVM is down and will not be restarted. Its guests may still be running. */
        STOPPED("stopped"),
        /** The node's power is cut. */
        OFF("off");

        private final String label;

        State(String label) {
            this.label = label;
        }

        public String label() {
            return label;
        }
    }

    /** The state of a node's link to the cluster network. */
    public enum Link {
        UP("up"),
        /** All traffic is dropped. */
        CUT("cut"),
        /** Only incoming traffic is dropped. */
        CUT_IN("cut-in"),
        /** Only outgoing traffic is dropped. */
        CUT_OUT("cut-out"),
        /** Only traffic to or from specific peers is dropped. */
        CUT_PAIR("cut-pair"),
        /** A single link has a {@link LinkFault}. */
        CUT_LINK("cut-link"),
        /** The link has no carrier, because the cluster switch is off. */
        SWITCH_OFF("switch-off"),
        /** The node's power is off. */
        DOWN("down");

        private final String label;

        Link(String label) {
            this.label = label;
        }

        public String label() {
            return label;
        }

        static Link of(boolean inboundCut, boolean outboundCut) {
            if (inboundCut && outboundCut) {
                return CUT;
            }
            if (inboundCut) {
                return CUT_IN;
            }
            return outboundCut ? CUT_OUT : UP;
        }
    }

    /**
     * The status of one node.
     *
     * @param role {@code server} if the node runs VMs, or {@code witness} if it only votes
     * @param reason why the node is not ready, or an empty string if it is ready
     */
    public record Node(
            String name,
            String role,
            State state,
            String reason,
            List<ComponentFault> faults,
            Link link,
            URI api,
            boolean voter,
            OptionalLong jvmPid,
            int bootCount) {}
}
