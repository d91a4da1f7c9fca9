package dev.belay.decision;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.Disarming;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerHistory;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.life.Context;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.Desired;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.Level;
import dev.belay.model.PairAddress;
import dev.belay.model.Placement;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Values that the tests of the decisions share. */
public final class Samples {
    public static final Instant AT = Instant.parse("2026-11-01T12:00:00Z");
    public static final ServerName ALPHA = new ServerName("alpha");
    public static final ServerName BETA = new ServerName("beta");
    public static final ServerName GAMMA = new ServerName("gamma");
    public static final VmName WEB = new VmName("web");
    public static final Incarnation I1 = new Incarnation(1);
    public static final Incarnation I2 = new Incarnation(2);
    public static final Incarnation I3 = new Incarnation(3);
    public static final Epoch E6 = new Epoch(6);
    public static final Epoch E7 = new Epoch(7);
    public static final Epoch E8 = new Epoch(8);
    public static final int MEMORY = 1024;
    public static final VmSpec SPEC = spec(WEB);
    public static final RunRight RIGHT = right(E7, ALPHA, I2);
    public static final RunRight SECONDARY = right(E8, BETA, I1);
    public static final PairAddress PAIR_ADDRESS = new PairAddress("10.0.0.2", 1, 2, List.of());

    /** At level RESTART, with one mirrored disk. */
    public static final VmSpec MIRROR_SPEC = spec(WEB, DiskKind.MIRRORED);

    /** At level SYSTEM, with the same disk. */
    public static final VmSpec PAIR_SPEC = MIRROR_SPEC.at(Level.SYSTEM);

    public static final PairAddress MIRROR_ADDRESS = PairAddress.ofMirror("10.0.0.2", 2);
    public static final PairAddress TARGET_ADDRESS = PairAddress.ofMigration("10.0.0.2", 1, 2);
    public static final Proof PROOF = new Proof(Proof.Kind.LEASE, "waited", AT);

    public static final Qemu QEMU =
            new Qemu("11.1.3", "pc-i440fx-11.1", "kvm", "default", Optional.empty());
    public static final Qemu OTHER_QEMU =
            new Qemu("9.2.0", "pc-i440fx-9.2", "kvm", "default", Optional.empty());

    public static final Component NO_CARRIER =
            new Component(
                    Component.Kind.UPLINK, "br0", Component.Health.FAILED, "eth0 has no carrier");

    /** Both servers are up; alpha has more room, so it is chosen first. */
    public static final Context BOTH = context(view(ALPHA, I2, 8192), view(BETA, I1, 4096));

    public static final Context ONLY_BETA = context(down(ALPHA, I2), view(BETA, I1, 4096));
    public static final Context NOBODY = context();
    public static final Disarming DISARMING =
            new Disarming(AT, Duration.ofMinutes(30), "ada", "new switch");

    /** Both are up, and no VM may be moved. */
    public static final Context DISARMED =
            with(BOTH, new ClusterView(BOTH.view().servers(), Optional.of(DISARMING), List.of()));

    /** Only beta is up, and a VM of higher priority wants all that it has. */
    public static final Context CROWDED =
            with(
                    ONLY_BETA,
                    new ClusterView(
                            ONLY_BETA.view().servers(),
                            Optional.empty(),
                            List.of(claim("db", 10, 4096))));

    /** Alpha is to be empty, and beta has room. */
    public static final Context EMPTYING_ALPHA =
            context(maintained(ALPHA, I2, false), view(BETA, I1, 4096));

    public static final Context RESTARTING_ALPHA =
            context(maintained(ALPHA, I2, true), view(BETA, I1, 4096));

    public static final Context EMPTYING_BETA =
            context(view(ALPHA, I2, 8192), maintained(BETA, I1, false));

    public static final LeaseTerms TERMS =
            new LeaseTerms(Duration.ofSeconds(3), Duration.ofMillis(500), Duration.ofMillis(250));

    public static final LeaseTerms LONGER_TERMS =
            new LeaseTerms(Duration.ofSeconds(9), TERMS.renewal(), TERMS.margin());

    private Samples() {}

    public static VmSpec spec(VmName name) {
        return VmSpec.of(name, MEMORY).withPriority(0);
    }

    /** With one disk. */
    public static VmSpec spec(VmName name, DiskKind kind) {
        return VmSpec.of(name, MEMORY)
                .withDisks(
                        List.of(new DiskSpec("root", kind, Optional.of("/srv/web.raw"), "raw", 0)))
                .withPriority(0);
    }

    private static Context with(Context context, ClusterView view) {
        return new Context(context.at(), context.where(), view);
    }

    public static ClusterView.Claim claim(
            String vm, int priority, int memoryMiB, ServerName... no) {
        return new ClusterView.Claim(
                new VmName(vm), priority, memoryMiB, Placement.ANYWHERE, List.of(no));
    }

    public static RunRight right(Epoch epoch, ServerName server, Incarnation incarnation) {
        return new RunRight(WEB, epoch, server, incarnation);
    }

    /** A VM at epoch 7 without a history of failures. */
    public static Vm vm(Desired desired) {
        return Vm.created(SPEC, desired, Epoch.NONE).at(E7);
    }

    public static Vm wanted() {
        return vm(Desired.RUNNING);
    }

    /** At level SYSTEM, and it started on alpha. */
    public static Vm paired() {
        return Vm.created(PAIR_SPEC, Desired.RUNNING, Epoch.NONE).at(E7).hasRun().newestOn(ALPHA);
    }

    /** At level RESTART with a mirrored disk, and it started on alpha. */
    public static Vm copied() {
        return paired().at(Level.RESTART);
    }

    /** The same in the middle of its first failover. */
    public static Vm wantedInFailover() {
        return wanted().failingOver(
                        new Failover(
                                1,
                                "server alpha is down",
                                ALPHA,
                                Optional.empty(),
                                AT,
                                Optional.empty(),
                                List.of()));
    }

    public static Context context(ServerView... servers) {
        return new Context(AT, "witness", new ClusterView(List.of(servers)));
    }

    public static ServerView view(ServerName name, Incarnation incarnation, int freeMiB) {
        return view(name, incarnation, freeMiB, QEMU);
    }

    public static ServerView view(
            ServerName name, Incarnation incarnation, int freeMiB, Qemu qemu) {
        return new ServerView(
                name,
                incarnation,
                true,
                true,
                false,
                false,
                false,
                freeMiB,
                8192,
                Optional.empty(),
                Optional.of(qemu));
    }

    public static ServerView maintained(
            ServerName name, Incarnation incarnation, boolean restartVms) {
        return new ServerView(
                name,
                incarnation,
                true,
                true,
                false,
                false,
                false,
                8192,
                8192,
                Optional.of(new ServerState.Maintenance(AT, restartVms)),
                Optional.of(QEMU));
    }

    /** With room, and out of reach. */
    public static ServerView silent(ServerName name, Incarnation incarnation, boolean frozen) {
        return new ServerView(
                name,
                incarnation,
                true,
                false,
                false,
                false,
                frozen,
                8192,
                8192,
                Optional.empty(),
                Optional.of(QEMU));
    }

    public static ServerView down(ServerName name, Incarnation incarnation) {
        return new ServerView(
                name,
                incarnation,
                false,
                false,
                false,
                false,
                false,
                0,
                8192,
                Optional.empty(),
                Optional.empty());
    }

    public static Decision.Accepted<VmEvent, VmAction> accepted(
            List<VmEvent> events, List<VmAction> actions) {
        return new Decision.Accepted<>(events, actions);
    }

    public static VmState after(VmState state, List<VmEvent> events) {
        for (var event : events) {
            state = VmHistory.apply(state, event);
        }
        return state;
    }

    public static ServerState afterAll(ServerState state, List<ServerEvent> events) {
        for (var event : events) {
            state = ServerHistory.apply(state, event);
        }
        return state;
    }

    public static String name(Object value) {
        return value.getClass().getSimpleName();
    }
}
