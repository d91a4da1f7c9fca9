package dev.belay.feature.access;

import com.nulabinc.zxcvbn.StandardDictionaries;
import com.nulabinc.zxcvbn.StandardKeyboards;
import com.nulabinc.zxcvbn.ZxcvbnBuilder;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;

/** Recognizes the passwords that an attacker tries first. */
final class CommonPasswords {
    private static final double MIN_GUESSES = 1e6;

    /** The cost of the estimate grows much faster than the length. */
    private static final int MAX_CHECKED_LENGTH = 40;

    private CommonPasswords() {}

    /**
     * Loads the word list each time, because passwords rarely change and a node's heap is small.
     */
    static boolean contains(String password, String userName) {
        // The estimate would give too much credit for the "!" that complexity rules make people
        // add.
        var checked =
                password.substring(0, Math.min(password.length(), MAX_CHECKED_LENGTH))
                        .replaceFirst("\\p{Punct}{1,2}$", "");
        try {
            return new ZxcvbnBuilder()
                            .dictionary(StandardDictionaries.PASSWORDS_LOADER.load())
                            .keyboard(StandardKeyboards.QWERTY_LOADER.load())
                            .build()
                            .measure(checked, List.of(userName, "belay"))
                            .getGuesses()
                    < MIN_GUESSES;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
