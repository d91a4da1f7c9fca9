package dev.belay.lab;

import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;

/** A lab as it is now. */
public record LabStatus(String name, Path directory, List<Node> nodes) {
    public boolean isReady() {
        return nodes.stream().allMatch(node -> node.state == State.READY);
    }

    /** How a node is doing. */
    public enum State {
        /** The node has joined the cluster, and its journal takes writes. */
        READY("ready"),
        /** The node's JVM runs, but says that it is not ready, or says nothing. */
        NOT_READY("not-ready"),
        /** The node's JVM ended, and its supervisor is about to start it again. */
        RESTARTING("restarting"),
        /** All processes of the node are stopped by a signal. */
        PAUSED("paused"),
        /** The node's JVM does not run and will not be started; its guests may go on. */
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

    /** What gets through a node's cluster network. */
    public enum Link {
        UP("up"),
        /** Nothing gets through. */
        CUT("cut"),
        /** Nothing reaches the node; what it sends arrives. */
        CUT_IN("cut-in"),
        /** Nothing that it sends arrives; it hears the others. */
        CUT_OUT("cut-out"),
        /**
         * Something between the node and another one does not get through, while all others hear
         * it.
         */
        CUT_PAIR("cut-pair"),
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
     * One node as it is now.
     *
     * @param role {@code server} or {@code witness}
     * @param reason the node is not ready; empty when it is
     * @param faults its broken parts
     * @param jvmPid process id of its JVM, if that runs
     * @param bootCount how many times its power was switched on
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
