### English: the pages and the sheet.
###
### Texts are HTML, with no other markup than <b>, and <a> for a link that jeton fills in.

## Dates. $time is 13:00, and $zone is CET.

date = { $day } { $month } { $year }, { $time } { $zone }
month =
    { $number ->
        [1] January
        [2] February
        [3] March
        [4] April
        [5] May
        [6] June
        [7] July
        [8] August
        [9] September
        [10] October
        [11] November
       *[12] December
    }
in-span = in { $span }
span-ago = { $span } ago
under-a-minute = less than a minute
two-units = { $large } { $small }
days =
    { $count ->
        [one] { $count } day
       *[other] { $count } days
    }
hours =
    { $count ->
        [one] { $count } hour
       *[other] { $count } hours
    }
minutes =
    { $count ->
        [one] { $count } minute
       *[other] { $count } minutes
    }
seconds =
    { $count ->
        [one] { $count } second
       *[other] { $count } seconds
    }

## On all pages.

contact = Questions? Ask { $contact }.
dont-share = Anyone who has this link can use it. Do not share it.
nothing-used = Nothing was used up.

## The page of a link.

share-title = VPN profile for { $user }
share-lead = OpenVPN uses this file to connect you to your network.
in-app = <b>Open this page in your browser first</b>, such as Chrome or Safari: look for “Open in browser” in the menu. This app may not save the file, and the link would be used up.
sign-in = Sign-in
kind-user-locked = User-locked profile
kind-autologin = Autologin profile
kind-server-locked = Server-locked profile
asks-password = With your password
asks-nothing = No password needed
asks-passphrase = With the passphrase of your key
asks-name = Name and password
about-password = It is made for this user only and asks for the password when you connect.
about-nothing = It is made for this user only and connects without a password, so keep it to yourself.
about-passphrase = It is made for this user only and asks for the passphrase of its key when you connect.
about-name = It works for every user of this server and asks for user name and password when you connect.
uses-left = Uses left
uses-unit =
    { $count ->
        [one] import or download
       *[other] imports or downloads
    }
unlimited = Unlimited
until-it-expires = until it expires
expires = Link expires
profile-valid-until = Once imported, the profile is valid until { $date }.
works-from = Works from
this-network-only = this network only
needs = Needs
others-reject = others reject the file
or = or
on-windows = on Windows
except-on-windows = except on Windows
share-install = Install { $app }, if you do not have it yet.
share-add = Add your profile:
share-connect = Switch the VPN on in the app.
import = Import into OpenVPN Connect
download = Download the file
spends-last = Importing or downloading uses up the link. Viewing this page does not.
spends-one = Each import or download spends one use. Viewing this page does not.
spends-nothing = Viewing this page costs nothing.
rejected-option = Current VPN apps reject this profile, because it contains an option that they do not support. Tell your administrator before you download it.
needs-tap = This VPN uses TAP, which phones, tablets and OpenVPN Connect do not support. Open this link on a computer with OpenVPN 2.
no-network-manager = On Linux, the network settings (NetworkManager) cannot import this file. Use { $command }
from-url = Does your VPN app ask for a URL?
from-url-how = Paste this address into “Import from URL”. Do not send it to anyone: opening it spends a use.
from-url-name = OpenVPN GUI also asks for a user name: type any name.
scan-title = For your phone
scan-code = QR code that imports this profile into OpenVPN Connect
scan-how = Scan this code with the camera of a device that has OpenVPN Connect installed.
page-in-client = This link is a web page, not the profile. Open it in a browser: the page has the file, and the address for Import from URL.

## The page after the button.

download-title = Your VPN profile
download-heading = Your profile is being downloaded
download-lead = It is a file whose name ends in { $ending }. Next:
android-install = Install <a>OpenVPN Connect</a> from Google Play.
android-open = Open the file from your downloads. If nothing happens, open OpenVPN Connect and choose <b>Upload File</b>.
chromebook-open = Open the app, choose <b>Upload File</b>, and select the file in your downloads.
phone-add = Tap <b>Add</b>, then the switch beside the profile.
ios-install = Install <a>OpenVPN Connect</a> from the App Store.
ios-open = Open the file in <b>Files</b>, tap the share button and choose <b>OpenVPN</b>.
windows-install = Install <a>OpenVPN Connect</a> or the OpenVPN client.
windows-open = Double-click the file to import it. With the OpenVPN client, right-click its icon beside the clock and choose <b>Import</b>.
desktop-connect = Choose <b>Connect</b>.
macos-install = Install <a>OpenVPN Connect</a> or { $app }.
macos-open = Double-click the file to import it. On an iPad, open it in <b>Files</b>, tap the share button and choose <b>OpenVPN</b>.
linux-settings = Open the network settings of your desktop, and add a VPN <b>from a file</b>.
linux-command = If they refuse the file, or without a desktop: { $command }
other-install = Install <a>OpenVPN Connect</a> on the device that is to connect.
other-open = Open the file with it.
download-again = If the download did not begin or was interrupted, <a>download it again</a>.
download-begun = You began this download a moment ago. If the file has not arrived, download it again.
free-repeat = Repeating this download gives you the same profile, and spends no further use. This offer ends { $relative }.
download-once-more = Download the file again
download-for-another = Download for another device
has-private-key = The file contains your private key. Do not share it.

## The page where a link is pasted.

paste-title = Import your VPN profile
paste-heading = Paste the link that you received
paste-lead = Your VPN profile comes by a link that your administrator sends you.
paste-wrong = This is not such a link. Copy all of it, and try again.
paste-label = Link
paste-continue = Continue

## The pages of refusals: a title, and its text.

try-again = Try again
valid-on = It becomes valid on { $date }, { $relative }.
expired-on = It expired on { $date }, { $relative }.
not-found = Link not found
not-found-text = Part of the link may have been lost when it was copied. Open it again from the message you received, or ask your administrator for a new one.
open-itself = Open the link itself
open-itself-text = Another website started this request, so it was refused. If you want the profile, open the link from the message you received.
whole-file = Download the whole file
whole-file-text = The profile is not delivered in parts. Remove the incomplete file and download it again.
too-many = Too many requests
too-many-text =
    { $count ->
        [one] Too many requests came from your network. Wait { $count } second and try again.
       *[other] Too many requests came from your network. Wait { $count } seconds and try again.
    }
bad-proxy = Server not set up correctly
bad-proxy-text = Either a proxy did not pass on your address, or this server mistakes your device for a proxy. Tell your administrator.
unreadable-address-text = The proxy in front of this server passed on your address in a form that the server cannot read. Tell your administrator.
taken-for-proxy-text = This server mistakes your address for the address of one of its own proxies. Tell your administrator.
bad-request = Request refused
bad-request-text = This server cannot answer such a request. Open the link from the message you received.
incomplete = Request incomplete
incomplete-text = The connection was too slow or was lost.
no-page = Page not found
no-page-text = There is no such page. Open the link from the message you received.
not-yet = This link is not valid yet
not-yet-text = Open it again then.
expired = This link has expired
ask-for-new = Ask your administrator for a new one.
later = Try again later
later-text = The clock of this server may be wrong, so it cannot tell whether this link is valid now. If it lasts, tell your administrator.
network = Not valid from your network
network-text = This link works only from certain networks, such as your office network. Open it there, or ask your administrator.
revoked = This link was revoked
invalid = This link is no longer valid
before-ledger-text = It was issued before this server began to count uses. Ask your administrator for a new one.
not-permitted = Not permitted
not-permitted-text = This link is for a profile that connects without a password (autologin), which its user is not allowed to have. Ask your administrator.
no-profile = Profile not available
no-profile-text = The link is valid, but its profile is not available at present. Ask your administrator.
profile-revoked = The profile from this link was revoked
used-up = This link is used up
used-up-text = The profile was downloaded as often as the link allows. Ask your administrator for a new link. If you did not download it, tell them.
expired-used-text = The profile was downloaded before the link expired. If you did not download it, tell your administrator.
revoked-used-text = The profile was downloaded before the link was revoked. If you did not download it, tell your administrator.
file-still-works = If you have downloaded the file, it still works. You do not need the link again.
file-import = If you have downloaded the file, this is how to import it.
not-repeatable = This download cannot be repeated
not-repeatable-text = The link can be used again. Continue to download the profile once more.
repeat-ended = The offer to repeat the download has ended.
repeat-revoked = The device of this download is revoked.
shortly = Try again shortly
shortly-text = The server cannot deliver profiles at the moment.
unfinished-text = The server could not finish in time.

## The sheet.

sheet-title = VPN for { $user }
sheet-install = Install <b>OpenVPN Connect</b> on your device.
sheet-scan = Scan the code with the camera of the device.
sheet-step-password = Connect with your password.
sheet-step-none = Connect. No password is needed, so keep the device safe.
sheet-step-connect = Connect.
sheet-step-name = Connect with your user name and password.
valid-for = Valid for
uses =
    { $count ->
        [one] one import or download
       *[other] { $count } imports or downloads
    }
any-uses = any number of imports
sheet-code = QR code that imports the profile of { $user }
sheet-type = No camera? As a last resort, type this into the browser of the device:
sheet-batch = batch { $batch }
