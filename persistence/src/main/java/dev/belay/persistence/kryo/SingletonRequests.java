package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.membership.MembershipInput;
import dev.belay.entity.Reply;
import dev.belay.entity.SingletonEntity.Request;
import dev.belay.model.WireName;
import java.util.Map;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorRef;

/**
 * Registers the request messages for singletons, which are entities that exist once per cluster.
 * Release 0.2.0 had a separate request message for each of its six singletons. For compatibility,
 * requests for those six keep their old wire formats and manifests. The odd manifest names
 * ("Petition", "Say", "Plea" and so on) all just mean "request". Newer singletons need no entry
 * here.
 */
final class SingletonRequests {
    private SingletonRequests() {}

    record RequestWithOptionalAudit(
            Object input,
            @WireName("by") Optional<AuditRecord> audit,
            ActorRef<Reply<Object>> replyTo) {}

    record RequestWithRequiredAudit(
            Object input, @WireName("by") AuditRecord audit, ActorRef<Reply<Object>> replyTo) {}

    static void register(KryoTypes.Registry registry) {
        registry.message(617, "singleton.Request", Request.class, since(3));
        registry.nested(533, RequestWithOptionalAudit.class, since(2));
        registry.nested(534, RequestWithRequiredAudit.class, since(2));
        Map.of(
                        "cluster.Petition",
                        MembershipInput.class,
                        "cluster.Say",
                        EncryptionInput.class,
                        "drill.Say",
                        DrillPlanInput.class,
                        "cluster.BackupWord",
                        BackupPlanInput.class)
                .forEach((manifest, inputType) ->
                        registry.sentAs(
                                manifest,
                                RequestWithOptionalAudit.class,
                                message ->
                                        asRequestFor(inputType, message)
                                                .map(request ->
                                                        new RequestWithOptionalAudit(
                                                                request.input(),
                                                                request.audit(),
                                                                request.replyTo())),
                                legacy ->
                                        new Request<>(
                                                legacy.input(), legacy.audit(), legacy.replyTo())));
        Map.of("access.Plea", AccessInput.class, "cluster.ImageWish", ImageInput.class)
                .forEach((manifest, inputType) ->
                        registry.sentAs(
                                manifest,
                                RequestWithRequiredAudit.class,
                                message ->
                                        asRequestFor(inputType, message)
                                                .flatMap(request ->
                                                        request.audit()
                                                                .map(audit ->
                                                                        new RequestWithRequiredAudit(
                                                                                request.input(),
                                                                                audit,
                                                                                request
                                                                                        .replyTo()))),
                                legacy ->
                                        new Request<>(
                                                legacy.input(),
                                                Optional.of(legacy.audit()),
                                                legacy.replyTo())));
    }

    @SuppressWarnings(
            "unchecked") // Safe because the request's fields are only copied to another record.
    private static Optional<Request<Object, Object>> asRequestFor(
            Class<?> inputType, Object message) {
        return message instanceof Request<?, ?> request && inputType.isInstance(request.input())
                ? Optional.of((Request<Object, Object>) request)
                : Optional.empty();
    }
}
