package dev.belay.decision.site;

import dev.belay.decision.Decision;
import dev.belay.decision.access.Secret;
import dev.belay.model.JournalEvent;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The other clusters with which this one is paired.
 *
 * @param certificate the key store that all nodes present to other sites, so that nodes can come
 *     and go. It is empty until the first invitation.
 * @param barriers counts the {@link Barrier}s
 */
public record Sites(Optional<Secret> certificate, List<Site> all, long barriers) {
    public static final Sites NONE = new Sites(Optional.empty(), List.of(), 0);
    private static final int MAX_SITES = 20;

    public Sites {
        all = List.copyOf(all);
    }

    /**
     * Another cluster.
     *
     * @param peer empty until an invitation is accepted
     */
    public record Site(
            String name, Settings settings, Optional<Peer> peer, Optional<Invitation> invitation) {}

    /**
     * What this site's admin has chosen.
     *
     * @param networks the other site's bridge, or bridge and VLAN, for each of this site's
     * @param files the other site's path, for each file or directory that its VMs may use here
     * @param limitMbit 0 for no limit
     * @param ownAddresses where the other site reaches this one; empty for the nodes' own addresses
     */
    public record Settings(
            List<Mapping> networks, List<Mapping> files, int limitMbit, List<String> ownAddresses) {
        public static final Settings NONE = new Settings(List.of(), List.of(), 0, List.of());
    }

    public record Mapping(String here, String there) {}

    /** How to reach a site. Both sites present the same token. */
    public record Peer(List<String> addresses, String fingerprint, Secret token) {}

    public record Invitation(Secret token, Instant expiresAt) {}

    public sealed interface Input {}

    public record SetCertificate(Secret certificate) implements Input {}

    /** Replaces a site, unless it is no longer what the sender saw. */
    public record SetSite(Optional<Site> expected, Site site) implements Input {}

    public record RemoveSite(String name) implements Input {}

    /** A node that has read this back has also read everything that was committed before. */
    public record Barrier() implements Input {}

    public sealed interface Event extends JournalEvent {}

    public record SiteCertificateSet(Instant at, Secret certificate) implements Event {}

    public record SiteSet(Instant at, Site site) implements Event {}

    public record SiteRemoved(Instant at, String name) implements Event {}

    public record SiteBarrierPassed(Instant at) implements Event {}

    public Optional<Site> find(String name) {
        return all.stream().filter(site -> site.name().equals(name)).findFirst();
    }

    public Decision<Event, Void> decide(Instant at, Input input) {
        return switch (input) {
            case SetCertificate(var created) ->
                    certificate.isPresent()
                            ? new Decision.Ignored<>("already set")
                            : Decision.accepted(new SiteCertificateSet(at, created));
            case SetSite(_, var site) when all.contains(site) ->
                    new Decision.Ignored<>("no change");
            case SetSite(var expected, var site) when !expected.equals(find(site.name())) ->
                    Decision.conflict("Site %s has just been changed".formatted(site.name()));
            case SetSite(var expected, _) when expected.isEmpty() && all.size() >= MAX_SITES ->
                    Decision.conflict(
                            "A cluster can have at most %d other sites".formatted(MAX_SITES));
            case SetSite(_, var site)
                    when site.peer().isPresent()
                            && except(site.name())
                                    .flatMap(other -> other.peer().stream())
                                    .anyMatch(other ->
                                            other.fingerprint()
                                                    .equals(site.peer().get().fingerprint())) ->
                    Decision.conflict("These two clusters are already paired, under another name");
            case SetSite(_, var site) -> Decision.accepted(new SiteSet(at, site));
            case RemoveSite(var name) ->
                    find(name).isPresent()
                            ? Decision.accepted(new SiteRemoved(at, name))
                            : new Decision.Ignored<>("no such site");
            case Barrier _ -> Decision.accepted(new SiteBarrierPassed(at));
        };
    }

    public Sites apply(Event event) {
        return switch (event) {
            case SiteCertificateSet(_, var created) ->
                    new Sites(Optional.of(created), all, barriers);
            case SiteSet(_, var site) ->
                    new Sites(
                            certificate,
                            Stream.concat(except(site.name()), Stream.of(site))
                                    .sorted(Comparator.comparing(Site::name))
                                    .toList(),
                            barriers);
            case SiteRemoved(_, var name) ->
                    new Sites(certificate, except(name).toList(), barriers);
            case SiteBarrierPassed _ -> new Sites(certificate, all, barriers + 1);
        };
    }

    private Stream<Site> except(String name) {
        return all.stream().filter(site -> !site.name().equals(name));
    }
}
