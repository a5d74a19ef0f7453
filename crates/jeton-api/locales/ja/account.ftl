### Japanese: the pages of users who sign in. Machine-translated from en/account.ftl.

## Before the sign-in.

welcome-title = あなたの VPN 端末
welcome-lead = この端末に VPN を設定したり、ほかの端末を管理したりするには、サインインしてください。
welcome-button = 会社のアカウントでサインイン
session-ended = セッションが終了しました。続けるには、もう一度サインインしてください。
not-revoked = 端末は取り消されておらず、まだ接続できます。
signed-out = このサイトからサインアウトしました。共用のコンピューターでは、会社のアカウントからもサインアウトしてください。
not-signed-out = サインアウトされていません。端末の一覧を開き、そこでサインアウトしてください。
paste-instead = または、受け取ったリンクを貼り付けてください
sign-in-at = VPN プロファイルを取得するには、ブラウザで { $address } にサインインしてください。このサーバーはパスワードを受け付けません。

## The list of devices.

signed-in-as = { $user } としてサインイン中
sign-out = サインアウト
no-devices = 端末はまだありません。
device-unnamed = 名前のない端末
device-valid-until = { $date } まで有効
device-expired = { $date } に期限切れ
device-needs-profile = この端末には新しいプロファイルが必要です。その端末でこのページを開き、「置き換える」を選んでください。
device-needs-room = この端末には新しいプロファイルが必要です。先に別の端末を取り消すか、管理者に問い合わせてください。
device-due = このプロファイルは { $relative }に期限が切れます。
device-never-connected = この端末は一度も接続していません。プロファイルが届いていない場合は、「置き換える」を選んでください。
device-from-administrator = この端末を取り消せるのは管理者だけです。
device-name = 端末の名前
device-name-example = 例：仕事用ノートパソコン
device-rename = 名前を変更
device-save = 名前を保存
device-renamed = 端末の名前を変更しました。
device-replace = 置き換える
device-replace-text = 同じ端末または別の端末で使う、新しいプロファイルを取得します。
device-replace-revokes = 新しいプロファイルをインポートまたはダウンロードすると、古いものは取り消されます。
device-replace-button = 新しいプロファイルを取得
device-revoke = 取り消す
device-revoke-text = 紛失した端末や使わなくなった端末を取り消します。元に戻すことはできません。
device-revoke-button = この端末を取り消す
device-revoked = 端末を取り消しました。紛失や盗難の場合は、管理者にもお知らせください。
device-unchecked = 取り消しは記録されましたが、この端末が接続できなくなったことをサーバーで確認できませんでした。紛失または盗難の場合は、管理者に連絡してください。
device-still-connects = この端末はまだ接続できます。取り消しは記録されましたが、反映されていません。今すぐ管理者に連絡してください。
device-older-profile = この古いプロファイルはまだ接続できます。同じ端末にも、別の端末にも入っている可能性があります。これも紛失した場合は、下で取り消すか、管理者に連絡してください。
device-older-certificate = この古いプロファイルはまだ接続できます。同じ端末にも、別の端末にも入っている可能性があります。これも紛失した場合は、管理者に連絡して取り消してもらってください。
device-old-profile = 古いプロファイル
device-replaced = このプロファイルは { $device } に置き換えられました。有効期限が切れるか取り消されるまでは使用できます。
device-old-revoked = 古いプロファイルを取り消しました。
device-successor-works = 新しいプロファイル { $device } は引き続き使用できます。端末を紛失した場合は、そのプロファイルも取り消してください。
device-link-works = まだ有効なリンクがあります。端末の紛失や盗難の場合、メール内のリンクを他人に見つけられるおそれがあるため、管理者に取り消しを依頼してください。
add-title = 端末を追加
add-count = 使用中の端末：{ $limit } 台中 { $used } 台。
over-limit = 使用中の端末：{ $used } 台。上限は { $limit } 台のため、端末は追加できませんが、置き換えることはできます。
add-button = この端末を追加
limit-title = 端末数が上限に達しました
limit-text = 別の端末を設定するには、いずれかの端末を置き換えるか取り消してください。
limit-replaced-text = 空きを作るには、置き換え済みの古いプロファイル { $device } を取り消してください。
limit-link-text = 先に、いずれかの端末を置き換えるか取り消してください。
replaces-device = このリンクは端末 { $device } を置き換えます。
account-used-text = プロファイルはダウンロード済みです。届いていない場合は、端末の一覧を開いて「置き換える」を選んでください。心当たりがない場合は、そこでその端末を取り消してください。
account-new-link = 新しいリンクは端末の一覧のページで取得できます。
my-devices = 自分の端末を表示

## Refusals: a title, and its text.

sign-in-unavailable = 現在サインインできません
sign-in-unavailable-text = しばらくしてから再試行してください。続く場合は管理者にお知らせください。
sign-in-failed = サインインできませんでした
sign-in-lost-text = 時間がかかりすぎたか、別のブラウザで開始されたか、このブラウザが Cookie を拒否しています。最初からやり直してください。
sign-in-denied-text = サインインがキャンセルされたか、会社のサインインサービスに拒否されました。VPN が必要な場合は管理者にお問い合わせください。
sign-in-invalid-text = このサーバーは、会社のサインインサービスの応答を受け入れられませんでした。再び起きる場合は管理者にお知らせください。
no-access = VPN へのアクセス権がありません
not-admitted-text = お使いのアカウントには VPN の利用が許可されていません。管理者にアクセス権を依頼してください。
too-many-groups-text = 所属グループが多すぎるため、サインインサービスがグループの一覧を返しませんでした。管理者にお知らせください。
blocked-text = アクセスがブロックされています。管理者にお問い合わせください。
access-ended-text = 利用できる最終日を過ぎています。管理者にお問い合わせください。
needs-approval = 管理者によるアカウントの確認が必要です
name-taken-text = { $user } という名前、またはよく似た名前が、この VPN ですでに使われています。
name-unusable-text = お使いのアカウントには、この VPN で使える名前がありません。
name-unverified-text = アカウントのメールアドレスが確認されていません。
names-unknown-text = 現在このサーバーは、名前がすでに使われているか確認できません。
send-code = このコードを管理者に送ってから、もう一度サインインしてください：
refused-account = アカウント：{ $user }
other-account = 別のアカウントでサインイン
change-refused = 何も変更されていません
other-site-text = ご自身の端末ページからのリクエストではないか、ページが古くなっています。
no-device-text = 該当する端末はありません。すでに取り消された可能性があります。
bad-label-text = 端末の名前は 1 行で、{ $limit } 文字以内にしてください。
no-new-profile-text = 現在このサーバーはプロファイルを発行できません。管理者にお問い合わせください。
change-unknown = サーバーの処理が時間内に終わりませんでした
change-unknown-text = 変更されたかどうか、端末の一覧で確認してください。
test-finished = テストが終了しました
test-finished-text = 結果はターミナルに表示されています。このページは閉じてかまいません。

## The mail that asks such a user to renew a profile.

reminder-how = その端末でこのページを開き、会社のアカウントでサインインして、「置き換える」を選んでください。
