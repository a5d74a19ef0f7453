### English: the pages of users who sign in with their company account.

## Before the sign-in.

welcome-title = Your VPN devices
welcome-lead = Sign in to set up the VPN on this device, or to manage your other devices.
welcome-button = Sign in with your company account
session-ended = Your session has ended. Sign in again to continue.
not-revoked = The device was NOT revoked, and can still connect.
signed-out = You are signed out here. On a shared computer, also sign out of your company account.
not-signed-out = You are NOT signed out. Show your devices, and sign out there.
paste-instead = Or paste a link that you received
sign-in-at = Sign in at { $address } in a browser to get your VPN profile. This server does not accept passwords.

## The list of devices.

signed-in-as = Signed in as { $user }
sign-out = Sign out
no-devices = You have no devices yet.
device-unnamed = Unnamed device
device-valid-until = Valid until { $date }
device-expired = Expired on { $date }
device-needs-profile = This device needs a new profile. Open this page on it, and choose “Replace”.
device-needs-room = This device needs a new profile. Revoke another device first, or ask your administrator.
device-due = This profile expires { $relative }.
device-never-connected = This device has never connected. If its profile did not arrive, choose “Replace”.
device-from-administrator = Only your administrator can revoke this device.
device-name = Name of the device
device-name-example = For example: work laptop
device-rename = Rename
device-save = Save the name
device-renamed = The device has its new name.
device-replace = Replace
device-replace-text = You get a new profile, for the same device or for another one.
device-replace-revokes = The old profile is revoked when you import or download the new one.
device-replace-button = Get the new profile
device-revoke = Revoke
device-revoke-text = Revoke a device that is lost or no longer in use. You cannot undo this.
device-revoke-button = Revoke this device
device-revoked = The device is revoked. If it was lost or stolen, also tell your administrator.
device-unchecked = The revocation is recorded, but this server could not check that the device is locked out. If it was lost or stolen, tell your administrator.
device-still-connects = The device can STILL connect: the revocation is recorded, but not in effect. Tell your administrator now.
device-older-profile = This older profile can still connect. It may be on the same device or on another one. If it was lost too, revoke it below or tell your administrator.
device-older-certificate = This older profile can still connect. It may be on the same device or on another one. If it was lost too, tell your administrator, who can revoke it.
device-old-profile = Old profile
device-replaced = This profile has been replaced by { $device }. It keeps working until it expires or is revoked.
device-old-revoked = The old profile is revoked.
device-successor-works = The new profile { $device } keeps working. If the device is lost, revoke that profile too.
device-link-works = You still have a link that works. If the device was lost or stolen, someone may find that link in your email, so ask your administrator to revoke it.
add-title = Add a device
add-count = Devices in use: { $used } of { $limit }.
over-limit = Devices in use: { $used }. The limit is { $limit }, so you cannot add a device, but you can replace one.
add-button = Add this device
limit-title = You have reached your limit of devices
limit-text = To set up another device, replace or revoke one of your devices.
limit-replaced-text = To make room, revoke the old profile { $device }, which has been replaced.
limit-link-text = Replace or revoke one of your devices first.
replaces-device = This link replaces the device { $device }.
account-used-text = The profile was downloaded. If it has not arrived, show your devices and choose “Replace”. If you did not download it, revoke the device there.
account-new-link = You can get a new link on the page of your devices.
my-devices = Show my devices

## Refusals: a title, and its text.

sign-in-unavailable = Signing in is not possible now
sign-in-unavailable-text = Try again in a moment. If it lasts, tell your administrator.
sign-in-failed = The sign-in did not succeed
sign-in-lost-text = The sign-in took too long, began in another browser, or this browser refuses cookies. Please start again.
sign-in-denied-text = The sign-in was canceled, or your company's sign-in service refused it. If you need the VPN, ask your administrator.
sign-in-invalid-text = This server could not accept the answer of your company's sign-in service. If it happens again, tell your administrator.
no-access = You have no access to the VPN
not-admitted-text = Your account is not among those that may use the VPN. Ask your administrator for access.
too-many-groups-text = Your account is in so many groups that the sign-in service did not list them. Tell your administrator.
blocked-text = Your access is blocked. Ask your administrator.
access-ended-text = Your last day of access has passed. Ask your administrator.
needs-approval = Your administrator must confirm your account
name-taken-text = The name { $user }, or a very similar one, is already in use on this VPN.
name-unusable-text = Your account has no name that this VPN can use.
name-unverified-text = The email address of your account is not verified.
names-unknown-text = At present, this server cannot check whether your name is already in use.
send-code = Send this code to your administrator, and then sign in again:
refused-account = Account: { $user }
other-account = Sign in with another account
change-refused = Nothing was changed
other-site-text = The request did not come from your own page of devices, or that page is out of date.
no-device-text = You have no such device. It may have been revoked already.
bad-label-text = The name of a device must be one line of at most { $limit } characters.
no-new-profile-text = This server cannot give you a profile at present. Ask your administrator.
change-unknown = The server could not finish in time
change-unknown-text = Look at your devices to see whether the change was made.
test-finished = The test is finished
test-finished-text = The result is in your terminal. You can close this page.

## The mail that asks such a user to renew a profile.

reminder-how = Open this page on the device, sign in with your company account, and choose “Replace”.
