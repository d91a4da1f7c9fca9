package dev.belay.persistence.kryo;

import static dev.belay.persistence.kryo.KryoTypes.since;

import dev.belay.decision.access.AccessInput;
import dev.belay.decision.access.Asked;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.decision.encryption.EncryptionInput;
import dev.belay.decision.image.ImageInput;
import dev.belay.decision.membership.MembershipInput;
import dev.belay.entity.Reply;
import dev.belay.entity.SingletonEntity.Request;
import java.util.Map;
import java.util.Optional;
import org.apache.pekko.actor.typed.ActorRef;

/**
 * Release 0.2.0 had a message for each of its six singletons, so requests to these keep those
 * manifests and bytes. Later singletons need no entry here.
 */
final class SingletonRequests {
    private SingletonRequests() {}

    record OptionalAuthor(Object input, Optional<Asked> by, ActorRef<Reply<Object>> replyTo) {}

    record RequiredAuthor(Object input, Asked by, ActorRef<Reply<Object>> replyTo) {}

    static void register(KryoTypes.Registry registry) {
        registry.message(617, "singleton.Request", Request.class, since(3));
        registry.part(533, OptionalAuthor.class, since(2));
        registry.part(534, RequiredAuthor.class, since(2));
        Map.of(
                        "cluster.Petition",
                        MembershipInput.class,
                        "cluster.Say",
                        EncryptionInput.class,
                        "drill.Say",
                        DrillPlanInput.class,
                        "cluster.BackupWord",
                        BackupPlanInput.class)
                .forEach((manifest, inputs) ->
                        registry.sentAs(
                                manifest,
                                OptionalAuthor.class,
                                message ->
                                        with(inputs, message)
                                                .map(it ->
                                                        new OptionalAuthor(
                                                                it.input(), it.by(), it.replyTo())),
                                sent -> new Request<>(sent.input(), sent.by(), sent.replyTo())));
        Map.of("access.Plea", AccessInput.class, "cluster.ImageWish", ImageInput.class)
                .forEach((manifest, inputs) ->
                        registry.sentAs(
                                manifest,
                                RequiredAuthor.class,
                                message ->
                                        with(inputs, message)
                                                .flatMap(it ->
                                                        it.by()
                                                                .map(by ->
                                                                        new RequiredAuthor(
                                                                                it.input(),
                                                                                by,
                                                                                it.replyTo()))),
                                sent ->
                                        new Request<>(
                                                sent.input(),
                                                Optional.of(sent.by()),
                                                sent.replyTo())));
    }

    @SuppressWarnings("unchecked") // The values are only passed on.
    private static Optional<Request<Object, Object>> with(Class<?> inputs, Object message) {
        return message instanceof Request<?, ?> request && inputs.isInstance(request.input())
                ? Optional.of((Request<Object, Object>) request)
                : Optional.empty();
    }
}
