package dev.belay.cluster.version;

/**
 * What a node may do only once the {@link ClusterVersion} shows that all nodes understand it. Every
 * version check uses one of these constants. {@code ClusterFeatureTest} fails when the oldest
 * supported version has a feature, so that its check and the old behavior get deleted.
 */
public enum ClusterFeature {
    /** A backup may be marked as doubtful, and the cluster log records damaged backups. */
    BACKUP_INTEGRITY(5),

    /** A query for backups no longer repeats its list of VM IDs as one string. */
    VM_ID_LISTS(5),

    /** Disk copies are stamped, and the cluster log records their verdicts and comparisons. */
    COPY_CHECKS(5),

    /** The cluster log is checkpointed and trimmed, and voters keep an archive. */
    LOG_TRIMMING(5),

    /** Lockstep and migration begin with a mirror, which stays valid while memory is copied. */
    MIRROR_CONVERSION(5),

    /** A server says that it declined a memory copy, which is then not retried soon. */
    DECLINED_COPIES(5),

    /** A server measures what lockstep would cost a guest. */
    LOCKSTEP_FORECASTS(5),

    /** A VM that gets another name takes its disks, backups and history along. */
    HANDOVER(5),

    /** Backups are recorded under their VM's ID, and continue the series of its earlier IDs. */
    BACKUP_LINEAGE(5),

    /** A server checks a backup target before any job has run. */
    TARGET_CHECKS(5),

    /** A confirmation or a shutdown's request names the server's state that it was meant for. */
    GUARDED_SERVER_REQUESTS(5),

    /** The writer of a LUN or Ceph image is known by its cluster too. */
    CLUSTER_WRITERS(5),

    /**
     * The cluster log records when a guest has passed its health check, and nodes tell each other
     * of drills.
     */
    PASSED_CHECKS(5),

    /** A backup records whether the guest's file systems stayed frozen, also in lockstep. */
    FREEZE_REPORTS(5),

    /** A server boots a backup in isolation, to test it or to read its files. */
    ISOLATED_BOOTS(5),
    /** VMs are replicated to standbys in another cluster. */
    SITES(5),

    /** Disks, NICs and CPUs are added to running VMs. */
    HOTPLUG(5),

    /** A reboot is one request, so it neither undoes a later stop nor ends halfway. */
    REBOOT_REQUESTS(5),

    /** Servers report their RAID arrays, ZFS pools, power supplies, fans and bonds. */
    REDUNDANT_COMPONENTS(5);

    private final int version;

    ClusterFeature(int version) {
        this.version = version;
    }

    /** Returns the cluster version that introduced the feature. */
    public int version() {
        return version;
    }

    public boolean isAvailableAt(int clusterVersion) {
        return clusterVersion >= version;
    }
}
