package dev.belay.feature.access;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.ClusterVersion;
import dev.belay.decision.access.Accounts;
import dev.belay.os.PeriodicTask;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.IntSupplier;

/**
 * Who may ask, as this node knows it. When its process starts, it has not read the journal yet, and
 * would take the cluster for one without accounts, which lets everybody in. So a file remembers
 * that there are some.
 */
public final class AccountCache {
    /** There are accounts, but nobody is known yet. */
    private static final Accounts UNREAD = new Accounts(1, List.of(), List.of());

    private final ClusterModel model;
    private final IntSupplier version;
    private final Runnable begin;
    private final Path file;
    private final Consumer<Boolean> told;
    private volatile boolean used;

    private volatile boolean ready;

    /**
     * @param version the cluster's
     * @param begin lets this node decide about accounts; runs once, when all nodes understand them
     * @param told hears again and again whether there are any
     */
    public AccountCache(
            ClusterModel model,
            IntSupplier version,
            Runnable begin,
            Path dataDir,
            Consumer<Boolean> told) {
        this.model = model;
        this.begin = begin;
        this.version = version;
        this.file = dataDir.resolve("has-accounts");
        this.told = told;
        this.used = Files.exists(file);
    }

    public Accounts now() {
        var read = model.accounts();
        return used && !read.areUsed() ? UNREAD : read;
    }

    public PeriodicTask looks() {
        return new PeriodicTask("known-accounts", "record that accounts exist", this::look);
    }

    /** Whether the cluster's version has accounts at all. */
    public boolean canBe() {
        return version.getAsInt() > ClusterVersion.FIRST;
    }

    /** Whether accounts can be changed. */
    public boolean areReady() {
        return ready;
    }

    private void look() {
        if (!ready && canBe()) {
            begin.run();
            ready = true;
        }
        if (!used && model.accounts().areUsed()) {
            try {
                Files.writeString(file, "");
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            used = true;
        }
        told.accept(now().areUsed());
    }
}
