// Looks up the users of the dialogs that create a link.
import { api, FieldError } from "./api.js";

/** Returns the users who may be the same person as `name`. */
function lookUp(name) {
  return api("GET", `users?${new URLSearchParams({ related: name })}`).catch((error) => {
    // An invalid name is no user's. The request that adds a user says what is wrong with it.
    if (error.code !== "request") throw error;
    return { users: [] };
  });
}

/** Does the same for a typed name. Refuses a pasted link, which must reach no address and no message. */
function lookUpTyped(name) {
  if (/:\/\/|[\w-]{80}/.test(name)) throw new FieldError("user", "This is a link, not a user name", "To find a link, paste it into the search on the Links page");
  return lookUp(name);
}

/** Returns the settings that `user` has now. The page may still show an address that was corrected since. */
export async function presentUser(user) {
  const { users } = await lookUp(user);
  return users.find((one) => one.user === user) ?? { user };
}

/** Returns the existing user with the typed `name`, or throws an error that suggests another spelling. */
export async function findTypedUser(name) {
  const { users, did_you_mean: meant } = await lookUpTyped(name);
  const known = users.find(({ user }) => user === name);
  if (known) return known;
  const suggested = (meant ?? users[0])?.user;
  const text = `There is no user ${name}${suggested ? `. Did you mean ${suggested}?` : ""}`;
  throw new FieldError("user", text, "Choose a name from the list, or use Add user on the Users page");
}

/** Keeps a new colleague from getting the identity of an existing user. Returns the name of the new
 * `user`, and the `similar` user whom a typo may have turned into it, if any. Cleans up the `field`. */
export async function checkNewName(name, field) {
  const { users, did_you_mean: meant, pasted_address: pasted } = await lookUpTyped(name);
  if (pasted) {
    field.value = pasted;
    return checkNewName(pasted, field);
  }
  const known = users.find(({ user }) => user.toLowerCase() === name.toLowerCase());
  if (!known) return { user: name, similar: meant?.user };
  const hint = "Choose another name. If this is the same person, use New Token URL in the list of users";
  throw new FieldError("user", `The user ${known.user} already exists`, hint);
}
