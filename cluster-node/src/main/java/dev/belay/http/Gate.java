package dev.belay.http;

import java.util.Map;
import java.util.Optional;

/** The one token that a node's configuration names, if it does. */
public final class Gate {
    /** The cookie that a page gets for the token, as its event stream cannot send a header. */
    public static final String COOKIE = "belay-session";

    private static final String SCHEME = "Bearer ";
    private static final String ACCOUNTS = "accounts";

    private final Optional<Token> token;

    public Gate(Optional<Token> token) {
        this.token = token;
    }

    public boolean isOpen() {
        return token.isEmpty();
    }

    /**
     * Whether a request has the token, or the cookie that a page got for it.
     *
     * @param authorization the header of that name
     * @param session the value of the cookie {@link #COOKIE}
     */
    public boolean isKnown(Optional<String> authorization, Optional<String> session) {
        return isToken(authorization)
                || session.filter(word -> token.filter(it -> it.isSession(word)).isPresent())
                        .isPresent();
    }

    /**
     * Whether a request has the right token. Then no page of another site sent it: browsers never
     * add a token by themselves.
     */
    public boolean isToken(Optional<String> authorization) {
        return word(authorization).flatMap(word -> token.filter(it -> it.is(word))).isPresent();
    }

    /** The word in this header, whatever it is worth. */
    public static Optional<String> word(Optional<String> authorization) {
        return authorization
                .filter(header -> header.regionMatches(true, 0, SCHEME, 0, SCHEME.length()))
                .map(header -> header.substring(SCHEME.length()).strip());
    }

    /** What a page that has sent the token gets for it; empty: nobody has to send one. */
    public Optional<String> session() {
        return token.map(Token::session);
    }

    /**
     * @param tried whether the caller sent something that lets nobody in
     * @param hasAccounts whether people can log in
     */
    public static Problem refusal(boolean tried, boolean hasAccounts) {
        return hasAccounts
                ? new Problem(
                        Problem.Code.UNAUTHORIZED,
                        "Authentication required: %s. Nothing was changed."
                                .formatted(
                                        tried
                                                ? "the session or token is invalid or has expired"
                                                : "you are not logged in and sent no token"),
                        "Log in with 'belay login <address>'. To use an API token, pass --token-file <file> or send 'Authorization: Bearer <token>'. On the server itself, root needs no credentials.",
                        Map.of(ACCOUNTS, true))
                : new Problem(
                        Problem.Code.UNAUTHORIZED,
                        "This node requires a token, but %s. Nothing was changed."
                                .formatted(tried ? "the one sent is invalid" : "none was sent"),
                        "The token is in the file set by belay.http.token-file on that node. Pass it with --token-file <file>, or send 'Authorization: Bearer <token>'.",
                        Map.of(ACCOUNTS, false));
    }
}
