package dev.belay.feature.status;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.cluster.JournalFeed.Entry;
import dev.belay.decision.access.AccessEvent;
import dev.belay.decision.access.Asked;
import dev.belay.decision.access.RevokedSessions.SessionRevoked;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.drill.plan.DrillPlanEvent;
import dev.belay.decision.encryption.EncryptionEvent;
import dev.belay.decision.image.ImageEvent;
import dev.belay.decision.membership.MembershipEvent;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.http.Json;
import dev.belay.model.WireNames;
import java.time.Instant;
import java.util.Optional;

/**
 * One stored event as the API shows it.
 *
 * @param entity the persistence id, like {@code vm|web}
 * @param kind what it happened to, {@code vm}, {@code server} or {@code cluster}
 * @param name which one
 * @param event its fields, and {@code type}: its record's name
 */
public record EventView(
        long offset,
        String entity,
        String kind,
        String name,
        long sequenceNr,
        Optional<Instant> at,
        ObjectNode event) {

    static EventView of(Entry entry) {
        var id = entry.persistenceId();
        int bar = id.indexOf('|');
        return new EventView(
                entry.offset(),
                id,
                bar < 0 ? "" : id.substring(0, bar),
                name(entry),
                entry.sequenceNr(),
                at(entry.event()),
                body(entry.event()));
    }

    static boolean isOfVm(Entry entry) {
        return entry.persistenceId().startsWith("vm|");
    }

    static String name(Entry entry) {
        var id = entry.persistenceId();
        return id.substring(id.indexOf('|') + 1);
    }

    private static Optional<Instant> at(Object event) {
        return switch (event) {
            case VmEvent e -> Optional.of(e.at());
            case ServerEvent e -> Optional.of(e.at());
            case ClusterEvent e -> Optional.of(e.at());
            case MembershipEvent e -> Optional.of(e.at());
            case AccessEvent e -> Optional.of(e.at());
            case SessionRevoked e -> Optional.of(e.at());
            case Asked e -> Optional.of(e.at());
            case EncryptionEvent e -> Optional.of(e.at());
            case ImageEvent e -> Optional.of(e.at());
            case DrillPlanEvent e -> Optional.of(e.at());
            case BackupLocks.Event e -> Optional.of(e.at());
            case BackupPlanEvent e -> Optional.of(e.at());
            case Object _ -> Optional.empty();
        };
    }

    private static ObjectNode body(Object event) {
        var node = Json.MAPPER.createObjectNode();
        node.put("type", WireNames.of(event.getClass()));
        var fields = Json.MAPPER.<JsonNode>valueToTree(event);
        if (fields.isObject()) {
            node.setAll((ObjectNode) fields);
        } else {
            node.set("value", fields);
        }
        return node;
    }
}
