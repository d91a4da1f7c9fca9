package dev.belay.decision.image;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.model.ClusterImage;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class ImageStateMachineTest {
    private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");

    private Images state = Images.EMPTY;

    private static ClusterImage image(String name, String checksumDigit) {
        return new ClusterImage(name, checksumDigit.repeat(64), false, 1000, 1);
    }

    private Decision<ImageEvent, Void> submit(ImageInput input) {
        var decision = ImageStateMachine.decide(state, NOW, input);
        if (decision instanceof Accepted<ImageEvent, Void>(var events, _)) {
            events.forEach(event -> state = ImageStateMachine.apply(state, event));
        }
        return decision;
    }

    private void assertRejected(ImageInput input, Reason reason) {
        assertThat(submit(input))
                .isInstanceOfSatisfying(
                        Rejected.class,
                        rejected -> assertThat(rejected.reason()).isEqualTo(reason));
    }

    @Test
    void rejectsDifferentContentUnderExistingName() {
        submit(new ImageInput.AddImage(image("debian", "a")));
        assertRejected(new ImageInput.AddImage(image("debian", "b")), Reason.EXISTS);
        assertThat(submit(new ImageInput.AddImage(image("debian", "a"))))
                .isInstanceOf(Ignored.class);

        submit(new ImageInput.RemoveImage("debian"));
        submit(new ImageInput.AddImage(image("debian", "b")));

        assertThat(state).isEqualTo(new Images(3, java.util.List.of(image("debian", "b"))));
    }

    @Test
    void rejectsRemovalOfUnknownImage() {
        assertRejected(new ImageInput.RemoveImage("debian"), Reason.NOT_FOUND);
    }

    @Test
    void limitsNumberOfImages() {
        for (int i = 0; i < ImageStateMachine.MAX_IMAGES; i++) {
            submit(new ImageInput.AddImage(image("image" + i, "a")));
        }

        assertRejected(new ImageInput.AddImage(image("another", "a")), Reason.CONFLICT);
    }
}
