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

class ImageLifeTest {
    private static final Instant AT = Instant.parse("2026-01-01T00:00:00Z");

    private Images state = Images.NEW;

    private static ClusterImage image(String name, String sum) {
        return new ClusterImage(name, sum.repeat(64), false, 1000, 1);
    }

    private Decision<ImageEvent, Void> tell(ImageInput input) {
        var decision = ImageLife.decide(state, AT, input);
        if (decision instanceof Accepted<ImageEvent, Void>(var events, _)) {
            events.forEach(event -> state = ImageLife.apply(state, event));
        }
        return decision;
    }

    private void isRefused(ImageInput input, Reason reason) {
        assertThat(tell(input))
                .isInstanceOfSatisfying(
                        Rejected.class, no -> assertThat(no.reason()).isEqualTo(reason));
    }

    @Test
    void aNameNeverMeansOtherBytesWhileItIsTaken() {
        tell(new ImageInput.AddImage(image("debian", "a")));
        isRefused(new ImageInput.AddImage(image("debian", "b")), Reason.EXISTS);
        assertThat(tell(new ImageInput.AddImage(image("debian", "a")))).isInstanceOf(Ignored.class);

        tell(new ImageInput.RemoveImage("debian"));
        tell(new ImageInput.AddImage(image("debian", "b")));

        assertThat(state).isEqualTo(new Images(3, java.util.List.of(image("debian", "b"))));
    }

    @Test
    void whatIsNotThereCannotBeRemoved() {
        isRefused(new ImageInput.RemoveImage("debian"), Reason.NOT_FOUND);
    }

    @Test
    void thereAreOnlySoMany() {
        for (int k = 0; k < ImageLife.MOST; k++) {
            tell(new ImageInput.AddImage(image("image" + k, "a")));
        }

        isRefused(new ImageInput.AddImage(image("another", "a")), Reason.CONFLICT);
    }
}
