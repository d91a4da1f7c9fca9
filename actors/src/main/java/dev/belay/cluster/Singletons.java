package dev.belay.cluster;

import dev.belay.decision.Singleton;
import dev.belay.decision.access.AccessEvent;
import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.AccessStateMachine;
import dev.belay.decision.access.Accounts;
import dev.belay.decision.access.LoginProviders;
import dev.belay.decision.access.RevokedSessions;
import dev.belay.decision.access.RevokedSessions.RevokeSession;
import dev.belay.decision.access.RevokedSessions.SessionRevoked;
import dev.belay.decision.access.SecondFactors;
import dev.belay.decision.alert.AlertReceivers;
import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.BackupPlanStateMachine;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.capacity.CapacityPolicy;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlanEvent;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.decision.drill.plan.DrillPlanStateMachine;
import dev.belay.decision.encryption.EncryptionEvent;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.encryption.EncryptionState;
import dev.belay.decision.encryption.EncryptionStateMachine;
import dev.belay.decision.image.ImageEvent;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.image.ImageStateMachine;
import dev.belay.decision.image.Images;
import dev.belay.decision.link.ClusterLinks;
import dev.belay.decision.membership.MemberList;
import dev.belay.decision.membership.MembershipEvent;
import dev.belay.decision.membership.MembershipInput;
import dev.belay.decision.membership.MembershipStateMachine;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.site.Sites;
import dev.belay.decision.task.ClusterTasks;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Defines all singletons. A singleton (unrelated to Pekko Cluster Singleton) is event-sourced state
 * that exists once per cluster. Its entity can run on any node. Each node uses an instance of this
 * class to keep a local copy of all singleton states.
 */
public final class Singletons {
    /**
     * The shard region that most singletons share. Use it for any new singleton, because each
     * additional region costs memory and messages on every node.
     */
    public static final String SHARED_REGION = "cluster";

    public static final Singleton<MembershipInput, MembershipEvent, MemberList> MEMBERS =
            new Singleton<>(
                    "roster",
                    "nodes",
                    MembershipEvent.class,
                    MemberList.EMPTY,
                    MembershipStateMachine::decide,
                    MembershipStateMachine::apply);
    public static final Singleton<AccessInput, AccessEvent, Accounts> ACCOUNTS =
            new Singleton<>(
                    "access",
                    "accounts",
                    AccessEvent.class,
                    Accounts.EMPTY,
                    AccessStateMachine::decide,
                    AccessStateMachine::apply,
                    accounts -> "accounts after %d changes".formatted(accounts.version()));
    public static final Singleton<EncryptionInput, EncryptionEvent, EncryptionState> ENCRYPTION =
            new Singleton<>(
                    SHARED_REGION,
                    "encryption",
                    EncryptionEvent.class,
                    EncryptionState.INITIAL,
                    EncryptionStateMachine::decide,
                    EncryptionStateMachine::apply);
    public static final Singleton<ImageInput, ImageEvent, Images> IMAGES =
            new Singleton<>(
                    SHARED_REGION,
                    "images",
                    ImageEvent.class,
                    Images.EMPTY,
                    ImageStateMachine::decide,
                    ImageStateMachine::apply,
                    images -> images.all().size() + " images");
    public static final Singleton<DrillPlanInput, DrillPlanEvent, DrillPlan> DRILL_PLAN =
            new Singleton<>(
                    SHARED_REGION,
                    "drills",
                    DrillPlanEvent.class,
                    DrillPlan.EMPTY,
                    DrillPlanStateMachine::decide,
                    DrillPlanStateMachine::apply);
    public static final Singleton<BackupPlanInput, BackupPlanEvent, BackupPlans> BACKUP_PLANS =
            new Singleton<>(
                    SHARED_REGION,
                    "backups",
                    BackupPlanEvent.class,
                    BackupPlans.EMPTY,
                    BackupPlanStateMachine::decide,
                    BackupPlanStateMachine::apply);
    public static final Singleton<BackupLocks.Input, BackupLocks.Event, BackupLocks> BACKUP_LOCKS =
            new Singleton<>(
                    SHARED_REGION,
                    "backup-locks",
                    BackupLocks.Event.class,
                    BackupLocks.NONE,
                    BackupLocks::decide,
                    BackupLocks::apply);

    public static final Singleton<RevokeSession, SessionRevoked, RevokedSessions> REVOKED_SESSIONS =
            new Singleton<>(
                    SHARED_REGION,
                    "sessions",
                    SessionRevoked.class,
                    RevokedSessions.NONE,
                    RevokedSessions::decide,
                    RevokedSessions::apply,
                    revoked -> revoked.sessions().size() + " revoked sessions");

    public static final Singleton<ClusterLinks.Input, ClusterLinks.Event, ClusterLinks> LINKS =
            new Singleton<>(
                    SHARED_REGION,
                    "links",
                    ClusterLinks.Event.class,
                    ClusterLinks.NONE,
                    ClusterLinks::decide,
                    ClusterLinks::apply);

    public static final Singleton<ClusterShutdown.Input, ClusterShutdown.Event, ClusterShutdown>
            SHUTDOWN =
                    new Singleton<>(
                            SHARED_REGION,
                            "shutdown",
                            ClusterShutdown.Event.class,
                            ClusterShutdown.NONE,
                            ClusterShutdown::decide,
                            ClusterShutdown::apply);

    public static final Singleton<CapacityPolicy.Input, CapacityPolicy.Event, CapacityPolicy>
            CAPACITY_POLICY =
                    new Singleton<>(
                            SHARED_REGION,
                            "capacity",
                            CapacityPolicy.Event.class,
                            CapacityPolicy.OFF,
                            CapacityPolicy::decide,
                            CapacityPolicy::apply);

    public static final Singleton<BackupJobs.Input, BackupJobs.Event, BackupJobs> BACKUP_JOBS =
            new Singleton<>(
                    SHARED_REGION,
                    "backup-jobs",
                    BackupJobs.Event.class,
                    BackupJobs.NONE,
                    BackupJobs::decide,
                    BackupJobs::apply);

    public static final Singleton<ClusterTasks.Input, ClusterTasks.Event, ClusterTasks> TASKS =
            new Singleton<>(
                    SHARED_REGION,
                    "tasks",
                    ClusterTasks.Event.class,
                    ClusterTasks.NONE,
                    ClusterTasks::decide,
                    ClusterTasks::apply,
                    state -> state.tasks().size() + " tasks");

    public static final Singleton<SecondFactors.Input, SecondFactors.Event, SecondFactors>
            SECOND_FACTORS =
                    new Singleton<>(
                            SHARED_REGION,
                            "second-factors",
                            SecondFactors.Event.class,
                            SecondFactors.NONE,
                            SecondFactors::decide,
                            SecondFactors::apply,
                            state -> state.factors().size() + " second factors");

    public static final Singleton<LoginProviders.Input, LoginProviders.Event, LoginProviders>
            LOGIN_PROVIDERS =
                    new Singleton<>(
                            SHARED_REGION,
                            "login-providers",
                            LoginProviders.Event.class,
                            LoginProviders.NONE,
                            LoginProviders::decide,
                            LoginProviders::apply,
                            state -> state.all().size() + " login providers");

    public static final Singleton<AlertReceivers.Input, AlertReceivers.Event, AlertReceivers>
            ALERT_RECEIVERS =
                    new Singleton<>(
                            SHARED_REGION,
                            "alert-channels",
                            AlertReceivers.Event.class,
                            AlertReceivers.NONE,
                            AlertReceivers::decide,
                            AlertReceivers::apply,
                            state -> state.all().size() + " alert channels");

    public static final Singleton<Sites.Input, Sites.Event, Sites> SITES =
            new Singleton<>(
                    SHARED_REGION,
                    "sites",
                    Sites.Event.class,
                    Sites.NONE,
                    Sites::decide,
                    Sites::apply,
                    state -> state.all().size() + " sites");

    /** Only admins may read the events of these. */
    public static final List<Singleton<?, ?, ?>> CONFIDENTIAL =
            List.of(
                    ACCOUNTS,
                    REVOKED_SESSIONS,
                    SECOND_FACTORS,
                    LOGIN_PROVIDERS,
                    ALERT_RECEIVERS,
                    SITES);

    public static final List<Singleton<?, ?, ?>> ALL =
            List.of(
                    MEMBERS,
                    ACCOUNTS,
                    ENCRYPTION,
                    IMAGES,
                    DRILL_PLAN,
                    BACKUP_PLANS,
                    BACKUP_LOCKS,
                    REVOKED_SESSIONS,
                    LINKS,
                    SHUTDOWN,
                    CAPACITY_POLICY,
                    BACKUP_JOBS,
                    TASKS,
                    SECOND_FACTORS,
                    LOGIN_PROVIDERS,
                    ALERT_RECEIVERS,
                    SITES);

    private final Map<String, Object> states = new ConcurrentHashMap<>();

    @SuppressWarnings("unchecked") // apply() stores each state under the ID of its own singleton.
    public <S> S state(Singleton<?, ?, S> singleton) {
        return (S) states.getOrDefault(singleton.id(), singleton.emptyState());
    }

    /**
     * Applies an event to the singleton that it belongs to, if any. Only a single thread may call
     * this method.
     */
    public void apply(Object event) {
        ALL.forEach(singleton -> apply(singleton, event));
    }

    private <E, S> void apply(Singleton<?, E, S> singleton, Object event) {
        if (singleton.eventType().isInstance(event)) {
            states.put(
                    singleton.id(),
                    singleton
                            .eventHandler()
                            .apply(state(singleton), singleton.eventType().cast(event)));
        }
    }

    /** Returns the states in the order of {@link #ALL}. */
    List<Object> save() {
        return ALL.stream().<Object>map(this::state).toList();
    }

    /** Ignores anything but the state of a singleton. */
    void restore(Object state) {
        ALL.stream()
                .filter(singleton -> singleton.emptyState().getClass().isInstance(state))
                .forEach(singleton -> states.put(singleton.id(), state));
    }
}
